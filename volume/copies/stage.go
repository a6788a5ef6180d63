package copies

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"sync"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/reserve"
	"github.com/gravenio/graven/volume/objects"
)

const (
	block = format.BlockSize
	// maxStages is how many stages a disk remembers, with 10 KiB each. A forgotten stage takes no more pieces, and is not linked.
	maxStages = 1024
	// pieceBuffer is how many bytes of a piece are written at a time.
	pieceBuffer = 1 << 20
)

// stage is what this process has written into a stage that it has created.
type stage struct {
	file    string
	created func() error // the first call creates the file

	mu      sync.Mutex
	sums    []uint32 // CRC32C of each block
	taken   []bool   // a piece has begun to write the block
	writing int      // pieces
	ended   bool     // a piece has failed, or the stage is being linked
}

// pieceHeader describes the body of a request that writes to a stage.
type pieceHeader struct {
	first, blocks int
	size          int // of the stage, in blocks
	sum           uint32
}

// writePiece stores a piece durably. The first piece creates the stage.
func (d *Disk) writePiece(c *volumeCopy, name format.Name, p pieceHeader, body io.Reader) error {
	s := d.stageFor(c, name, p.size)
	if err := cmp.Or(d.isThere(), s.created()); err != nil {
		return err
	}
	sums, err := s.take(p)
	if err != nil {
		return err
	}
	defer d.speed.request(int64(p.blocks) * block)()
	err = d.fillStage(s.file, p, body, sums)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.writing, s.ended = s.writing-1, s.ended || err != nil
	return err
}

func (d *Disk) stageFor(c *volumeCopy, name format.Name, blocks int) *stage {
	file := path.Join(c.dir(), name.String())
	s, ok := d.stages.Get(file)
	if ok {
		return s
	}
	s = &stage{file: file, sums: make([]uint32, blocks), taken: make([]bool, blocks)}
	s.created = sync.OnceValue(func() error { return d.createStage(c, name, int64(blocks)*block) })
	if other, ok, _ := d.stages.PeekOrAdd(file, s); ok {
		return other
	}
	return s
}

// createStage makes a stage's name and space durable. A stage is optional, so it leaves the guests' room.
func (d *Disk) createStage(c *volumeCopy, name format.Name, size int64) error {
	return d.upload(c, name, size, reserve.Background, func(u *objects.Upload) error {
		if d.has(c, name) {
			return fmt.Errorf("%w: another process has written to stage %s", ErrConflict, name)
		}
		return u.Allocate(size)
	})
}

func (d *Disk) has(c *volumeCopy, name format.Name) bool {
	_, err := d.root.Stat(path.Join(c.dir(), name.String()))
	return !errors.Is(err, fs.ErrNotExist)
}

// take gives a piece its blocks, and returns the place for their checksums.
func (s *stage) take(p pieceHeader) ([]uint32, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ended || p.size != len(s.taken) || slices.Contains(s.taken[p.first:][:p.blocks], true) {
		return nil, fmt.Errorf("%w: blocks %d to %d of stage %s can't be written any more", ErrConflict, p.first, p.first+p.blocks-1, s.file)
	}
	for i := range p.blocks {
		s.taken[p.first+i] = true
	}
	s.writing++
	return s.sums[p.first:][:p.blocks], nil
}

// fillStage writes a piece, and syncs it if its checksum is right.
func (d *Disk) fillStage(file string, p pieceHeader, body io.Reader, sums []uint32) error {
	w, err := d.folder.Patch(file, !d.noDirect)
	if err != nil {
		return err
	}
	buf := d.pieces.Get()
	defer d.pieces.Put(buf)
	for done := sums[:0]; len(done) < p.blocks && err == nil; {
		b, off := buf.Bytes[:min(pieceBuffer, (p.blocks-len(done))*block)], int64(p.first+len(done))*block
		if _, err = io.ReadFull(body, b); err == nil {
			done, err = format.BlockCRCs(done, b), w.WriteAt(b, off)
		}
	}
	if sum := format.SumOfBlocks(sums); err == nil && sum != p.sum {
		err = fmt.Errorf("%w: a piece of stage %s has the checksum %08x, not %08x", ErrDamaged, file, sum, p.sum)
	}
	if err != nil {
		return errors.Join(err, w.Abort())
	}
	return w.Commit()
}

// end refuses further pieces. It returns the checksums of some blocks, or false unless these, and no others, were written.
func (s *stage) end(first, blocks int) ([]uint32, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	whole := !s.ended && s.writing == 0 && first+blocks <= len(s.taken)
	for i, taken := range s.taken {
		whole = whole && taken == (first <= i && i < first+blocks)
	}
	if s.ended = true; !whole {
		return nil, false
	}
	return s.sums[first:][:blocks], true
}

// link completes a stage by a recipe, and gives it the segment's name as well. The stage's own name
// stays, because the log's records need it until a head names the segment.
func (d *Disk) link(c *volumeCopy, name format.Name, recipe []byte, class reserve.Class) error {
	l, err := format.DecodeLink(recipe, name)
	if err != nil {
		return err
	}
	s, ok := d.stages.Get(path.Join(c.dir(), l.Stage.String()))
	if !ok {
		return fmt.Errorf("this process has not written stage %s", l.Stage)
	}
	sums, ok := s.end(len(l.Front)/block, l.Staged)
	if !ok {
		return fmt.Errorf("stage %s has other blocks", l.Stage)
	}
	if err := errors.Join(l.Verify(sums), d.isThere()); err != nil {
		return err
	}
	release, err := d.reserve(name.Kind, int64(len(l.Rest)), class)
	if err != nil {
		return err
	}
	defer release()
	file := path.Join(c.dir(), name.String())
	for _, changed := range []string{s.file, file} {
		done, err := d.begin(changed)
		if err != nil {
			return err
		}
		defer done()
	}
	if err := d.publish(c, l.Stage, func() error { return d.completeStage(s.file, l) }); err != nil {
		return err
	}
	return d.publish(c, name, func() error { return d.folder.Link(s.file, file) })
}

// completeStage writes what a segment has besides the staged blocks.
func (d *Disk) completeStage(file string, l *format.Link) error {
	w, err := d.folder.Patch(file, false)
	if err != nil {
		return err
	}
	if err := cmp.Or(w.WriteAt(l.Front, 0), w.WriteAt(l.Rest, l.Size()-int64(len(l.Rest))), w.Truncate(l.Size())); err != nil {
		return errors.Join(err, w.Abort())
	}
	return w.Commit()
}
