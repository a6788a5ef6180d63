package copies

import (
	"bytes"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/staging"
	"github.com/gravenio/graven/volume/objects"
)

// future is a segment of true size, whose first blocks are staged in three pieces.
type future struct {
	segment, stage string
	whole, recipe  []byte
	pieces         []staging.Piece
}

const pieceBlocks, stageBlocks = 512, 2 + 1792

func sumOf(data []byte) uint32 { return format.SumOfBlocks(format.BlockCRCs(nil, data)) }

func newFuture(t testing.TB, number uint64) *future {
	t.Helper()
	f := &future{}
	f.segment, f.whole = object(t, format.KindSegment, number, 1600)
	n, _ := format.ParseName(f.segment)
	f.stage, f.recipe = strings.Replace(f.segment, "/s/", "/t/", 1), format.EncodeLink(f.whole, 1600, n.Number, 3*pieceBlocks)
	for i := range 3 {
		data := slices.Clone(f.whole[(2+i*pieceBlocks)*block:][:pieceBlocks*block])
		f.pieces = append(f.pieces, staging.Piece{Block: 2 + i*pieceBlocks, Data: data, Sum: sumOf(data)})
	}
	return f
}

func (f *future) send(t testing.TB, c *Client, pieces ...int) {
	t.Helper()
	for _, i := range pieces {
		if err := c.PutPiece(t.Context(), f.stage, stageBlocks, f.pieces[i]); err != nil {
			t.Fatal(err)
		}
	}
}

// check reads pieces from the stage.
func (f *future) check(t testing.TB, c *Client, pieces ...int) {
	t.Helper()
	for _, i := range pieces {
		p := make([]byte, pieceBlocks*block)
		if err := c.Get(t.Context(), f.stage, int64(f.pieces[i].Block)*block, p); err != nil || !bytes.Equal(p, f.pieces[i].Data) {
			t.Errorf("piece %d has changed (%v)", i, err)
		}
	}
}

func (f *future) checkSegment(t testing.TB, c *Client) {
	t.Helper()
	if b, err := c.Tail(t.Context(), f.segment, MaxObject); err != nil || !bytes.Equal(b, f.whole) {
		t.Errorf("the segment has other bytes (%v)", err)
	}
}

func TestStageBecomesSegment(t *testing.T) {
	t.Parallel()
	d, f := withCopy(t), newFuture(t, 1)
	c := serve(t, d, Handler(d))
	f.send(t, c, 2, 0, 1)
	if err := c.PutByRecipe(t.Context(), f.segment, f.recipe); err != nil {
		t.Fatal(err)
	}
	stage, err1 := os.Stat(onDisk(d, f.stage))
	segment, err2 := os.Stat(onDisk(d, f.segment))
	if err := errors.Join(err1, err2); err != nil || !os.SameFile(stage, segment) {
		t.Errorf("the segment is not the stage's file: %v", err)
	}
	late := staging.Piece{Block: 2 + 3*pieceBlocks, Data: make([]byte, block), Sum: sumOf(make([]byte, block))}
	if err := c.PutPiece(t.Context(), f.stage, stageBlocks, late); !errors.Is(err, ErrConflict) {
		t.Errorf("a piece after the link: %v", err)
	}
	f.check(t, c, 0, 1, 2)
	if err := c.Delete(t.Context(), f.stage); err != nil {
		t.Fatal(err)
	}
	f.checkSegment(t, c)
	if got := d.Copies()[0]; got.Objects != 1 || got.Bytes != uint64(len(f.whole)) {
		t.Errorf("the copy counts %d objects with %d bytes", got.Objects, got.Bytes)
	}
}

// Whatever keeps a stage from being linked, it keeps its pieces, and the segment's bytes are taken instead.
func TestStageThatIsNotLinked(t *testing.T) {
	t.Parallel()
	for name, spoil := range map[string]func(*testing.T, *future, *Disk, *Client) *Client{
		"a piece is missing": func(_ *testing.T, _ *future, _ *Disk, c *Client) *Client { return c },
		"a piece has other data": func(t *testing.T, f *future, _ *Disk, c *Client) *Client {
			f.pieces[2].Data[0]++
			f.pieces[2].Sum = sumOf(f.pieces[2].Data)
			f.send(t, c, 2)
			return c
		},
		"a piece is damaged on its way": func(t *testing.T, f *future, _ *Disk, c *Client) *Client {
			f.pieces[2].Data[0]++
			if err := c.PutPiece(t.Context(), f.stage, stageBlocks, f.pieces[2]); !errors.Is(err, ErrDamaged) {
				t.Errorf("the piece: %v", err)
			}
			return c
		},
		"the link would overwrite a piece": func(t *testing.T, f *future, _ *Disk, c *Client) *Client {
			f.pieces[2].Data = append(f.pieces[2].Data, make([]byte, block)...)
			f.pieces[2].Sum = sumOf(f.pieces[2].Data)
			f.send(t, c, 2)
			return c
		},
		"the agent has restarted": func(t *testing.T, f *future, d *Disk, _ *Client) *Client {
			if err := d.Close(); err != nil {
				t.Fatal(err)
			}
			d = opened(t, d.dir, Options{})
			c := serve(t, d, Handler(d))
			if err := c.PutPiece(t.Context(), f.stage, stageBlocks, f.pieces[2]); !errors.Is(err, ErrConflict) {
				t.Errorf("the next piece: %v", err)
			}
			return c
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d, f := withCopy(t), newFuture(t, 1)
			c := serve(t, d, Handler(d))
			f.send(t, c, 0, 1)
			c = spoil(t, f, d, c)
			if err := c.PutByRecipe(t.Context(), f.segment, f.recipe); !errors.Is(err, ErrRecipe) {
				t.Errorf("the link: %v", err)
			}
			if err := c.Put(t.Context(), f.segment, f.whole); err != nil {
				t.Error(err)
			}
			f.check(t, c, 0, 1)
			f.checkSegment(t, c)
		})
	}
}

// Neither another piece nor a repair changes what a record may name.
func TestPieceIsWrittenOnce(t *testing.T) {
	t.Parallel()
	d, f := withCopy(t), newFuture(t, 1)
	c := serve(t, d, Handler(d))
	f.send(t, c, 0)
	other := f.pieces[1]
	other.Block--
	if err := c.PutPiece(t.Context(), f.stage, stageBlocks, other); !errors.Is(err, ErrConflict) {
		t.Errorf("an overlapping piece: %v", err)
	}
	if err := c.Put(t.Context(), f.stage, make([]byte, stageBlocks*block)); err != nil {
		t.Errorf("a repair: %v", err)
	}
	f.check(t, c, 0)
	if err := c.PutPiece(t.Context(), f.segment, stageBlocks, f.pieces[1]); !errors.Is(err, ErrRequest) {
		t.Errorf("a piece of a segment: %v", err)
	}
}

func TestStageLeavesTheGuestsRoom(t *testing.T) {
	t.Parallel()
	d, f := opened(t, formatted(t, t.TempDir()), Options{Size: 100 << 20, MaxFill: func() int { return 5 }}), newFuture(t, 1)
	if err := d.Create(copyID, ownerID); err != nil {
		t.Fatal(err)
	}
	err := serve(t, d, Handler(d)).PutPiece(t.Context(), f.stage, stageBlocks, staging.Piece{Block: 2, Data: f.pieces[0].Data[:block]})
	if !errors.Is(err, objects.ErrFull) || d.Copies()[0].Objects > 0 {
		t.Errorf("%v, with the copy %+v", err, d.Copies()[0])
	}
}

// The last request before a power cut is a piece or a link, so no later sync covers for it.
func TestStagePowerCut(t *testing.T) {
	t.Parallel()
	for _, linked := range []bool{false, true} {
		d, f := onBadMedium(t), newFuture(t, 1)
		c := serve(t, d.Disk, Handler(d.Disk))
		if f.send(t, c, 0, 1, 2); linked {
			if err := c.PutByRecipe(t.Context(), f.segment, f.recipe); err != nil {
				t.Fatal(err)
			}
		}
		disk.ShutDown(t, d.dir)
		after := opened(t, disk.Ext4AfterPowerCut(t, d.medium), Options{})
		c = serve(t, after, Handler(after))
		if f.check(t, c, 0, 1, 2); linked {
			f.checkSegment(t, c)
		}
	}
}

func FuzzParsePiece(f *testing.F) {
	f.Add("2/1794 0000abcd", int64(block))
	f.Add("-1/9223372036854775807 1", int64(-block))
	f.Fuzz(func(t *testing.T, header string, bytes int64) {
		if p, err := parsePiece(header, bytes); err == nil && (p.first < 0 || p.blocks < 1 || p.first+p.blocks > p.size || p.size > format.MaxStageBlocks) {
			t.Errorf("%q with %d bytes is %+v", header, bytes, p)
		}
	})
}
