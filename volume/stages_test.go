package volume

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/staging"
	"github.com/gravenio/graven/volume/objects"
)

// stagingFolder is a folder with stages. It counts the links, and stores their bytes.
type stagingFolder struct {
	*faulty
	dir    string
	hangs  atomic.Bool
	linked atomic.Int32
}

func (s *stagingFolder) NewStage(n format.Name, _ int) staging.Stage {
	return func(ctx context.Context, p staging.Piece) error {
		if s.hangs.Load() {
			<-ctx.Done()
			return ctx.Err()
		}
		file := filepath.Join(s.dir, n.String())
		if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
			return err
		}
		f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE, 0o600)
		if err != nil {
			return err
		}
		_, err = f.WriteAt(p.Data, int64(p.Block)*block)
		return errors.Join(err, f.Close())
	}
}

func (s *stagingFolder) PutByRecipe(ctx context.Context, name string, b, recipe []byte) error {
	if _, ok := format.StageOf(recipe, format.ID{}); ok {
		s.linked.Add(1)
	}
	return s.Put(ctx, name, b)
}

func (s *stagingFolder) stages(t *testing.T) []string {
	t.Helper()
	all, err := filepath.Glob(filepath.Join(s.dir, "*", "t", "*"))
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// A stage of these tests has 56 blocks, and a large write 8.
const largeWrite = 8 * block

// streaming returns a volume that stages the next large write. The first 64 blocks are 1s.
func streaming(t *testing.T, edit func(*Options)) (*disk, *stagingFolder, *Volume) {
	t.Helper()
	d := newDisk(t)
	s := &stagingFolder{faulty: d.store, dir: d.dir}
	d.edit = func(o *Options) {
		o.Store = s
		edit(o)
	}
	v := d.open()
	for i := range uint64(8) {
		d.write(v, 1, i*largeWrite, largeWrite)
	}
	return d, s, v
}

func TestStagedWritesBecomeSegments(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d, s, v := streaming(t, func(*Options) {})
		logged := d.log.Tail()
		check := func(v *Volume) {
			t.Helper()
			d.want(v, 0, fill(2, block))
			d.want(v, block, fill(3, block))
			d.want(v, 2*block, fill(2, 2*block))
			d.want(v, 4*block, fill(4, largeWrite))
			d.want(v, 12*block, fill(2, 4*block))
		}
		d.write(v, 9, 0, block) // the staged write replaces it
		d.write(v, 2, largeWrite, largeWrite)
		d.write(v, 2, 0, largeWrite)
		d.write(v, 3, block, block)
		d.write(v, 4, 4*block, largeWrite)
		if got := v.Stats(); got.Staged != 3*largeWrite || d.log.Tail()-logged > 3*block {
			t.Errorf("%d bytes are in stages, and %d in the log", got.Staged, d.log.Tail()-logged)
		}
		check(v)
		if err := v.Close(t.Context()); err != nil || s.linked.Load() != 1 || len(s.stages(t)) > 0 {
			t.Errorf("%d links, and the stages %q are left: %v", s.linked.Load(), s.stages(t), err)
		}
		v = d.open()
		defer kill(v)
		check(v)
	})
}

func TestWritesThatAreNotStaged(t *testing.T) {
	t.Parallel()
	for name, edit := range map[string]func(*Options){
		"with NoStaging":    func(o *Options) { o.NoStaging = true },
		"short of memory":   func(o *Options) { o.Memory = MinMemory },
		"after a long rest": nil,
	} {
		synctest.Test(t, func(t *testing.T) {
			d, _, v := streaming(t, func(o *Options) {
				if edit != nil {
					edit(o)
				}
			})
			defer kill(v)
			if edit == nil {
				<-time.After(2 * streamTime)
			}
			if d.write(v, 2, 0, largeWrite); v.Stats().Staged > 0 {
				t.Errorf("%s, a write is staged", name)
			}
		})
	}
}

func TestLateCopyDelaysOneWrite(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d, s, v := streaming(t, func(*Options) {})
		defer kill(v)
		s.hangs.Store(true)
		d.write(v, 2, 0, largeWrite)
		s.hangs.Store(false)
		stream := func() {
			for range 20 {
				d.write(v, 3, largeWrite, largeWrite)
			}
		}
		if stream(); v.Stats().Staged > 0 {
			t.Error("writes are staged right after a late piece")
		}
		d.want(v, 0, fill(2, largeWrite))
		<-time.After(stagePause)
		if stream(); v.Stats().Staged == 0 {
			t.Error("no write is staged after the pause")
		}
	})
}

func giveUpWrites(context.Context, int, *DamagedError) (bool, error) { return true, nil }

// A crash leaves an acknowledged write only in its stage.
func TestOpenLoadsStages(t *testing.T) {
	t.Parallel()
	for name, spoil := range map[string]func(file string) error{
		"intact":  nil,
		"missing": os.Remove,
		"short":   func(file string) error { return os.Truncate(file, 2*block) },
		"damaged": func(file string) error { return os.WriteFile(file, make([]byte, 64*block), 0o600) },
	} {
		synctest.Test(t, func(t *testing.T) {
			d, s, v := streaming(t, func(o *Options) { o.MissingWrites = giveUpWrites })
			d.write(v, 2, 0, largeWrite)
			synctest.Wait()
			kill(v)
			if spoil != nil {
				if err := spoil(s.stages(t)[0]); err != nil {
					t.Fatal(err)
				}
			}
			for range 2 { // the second open finds the blocks in a segment
				v = d.open()
				if spoil == nil {
					d.want(v, 0, fill(2, largeWrite))
				} else if err := v.Read(t.Context(), make([]byte, block), block); !errors.Is(err, ErrDamaged) || len(v.Stats().Damaged) == 0 {
					t.Errorf("%s: %v, and the damage is %v", name, err, v.Stats().Damaged)
				}
				d.want(v, largeWrite, fill(1, largeWrite))
				if err := v.Close(t.Context()); err != nil || len(s.stages(t)) > 0 {
					t.Errorf("%s: the stages %q are left: %v", name, s.stages(t), err)
				}
			}
		})
	}
}

// Denied access says nothing about the data, so it must not make them damaged for good.
func TestOpenGivesNoUnreadStageUp(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d, s, v := streaming(t, func(*Options) {})
		d.write(v, 2, 0, largeWrite)
		synctest.Wait()
		kill(v)
		s.fail(objects.ErrRefused)
		if _, err := d.tryOpen(); !errors.Is(err, objects.ErrRefused) {
			t.Fatal(err)
		}
		s.fail(errors.New("no answer"))
		time.AfterFunc(time.Hour, func() { s.fail(nil) })
		v = d.open()
		defer kill(v)
		d.want(v, 0, fill(2, largeWrite))
	})
}

// The throttle follows this rate when writes take the log again.
func TestStagedWritesCountInTheRate(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d, _, v := streaming(t, func(*Options) {})
		defer kill(v)
		rates := [2]float64{}
		for i := range rates {
			if err := v.packer.flush(t.Context()); err != nil {
				t.Fatal(err)
			}
			rates[i] = v.Stats().Rate
			for range 200 {
				d.write(v, 2, 0, largeWrite)
				<-time.After(cutEvery)
			}
		}
		if s := v.Stats(); rates[1] < rates[0]/2 || s.Staged < 390*largeWrite {
			t.Errorf("the rate falls from %.0f to %.0f, with %d staged bytes", rates[0], rates[1], s.Staged)
		}
	})
}

// twoStages is two copies, each with one damaged block in its stages.
type twoStages struct {
	*stagingFolder
	bad [2]int64
}

// badBlock is a copy whose disk can't read one block of its stages.
type badBlock struct {
	objects.Store
	at int64
}

func (b badBlock) Get(ctx context.Context, name string, off int64, p []byte) error {
	if n, _ := format.ParseName(name); n.Kind == format.KindStage && off <= b.at && b.at < off+int64(len(p)) {
		return objects.ErrUnreadable
	}
	return b.Store.Get(ctx, name, off, p)
}

func (s twoStages) Each(string) []objects.Store {
	return []objects.Store{badBlock{s.stagingFolder, s.bad[0] * block}, badBlock{s.stagingFolder, s.bad[1] * block}}
}

func (s twoStages) Get(ctx context.Context, name string, off int64, p []byte) error {
	return s.Each(name)[0].Get(ctx, name, off, p)
}

func (twoStages) Begin(context.Context, []format.ID, bool, func(), func()) error { return nil }
func (twoStages) ToName() []format.ID                                            { return []format.ID{{2}} }
func (twoStages) Named([]format.ID)                                              {}
func (twoStages) Suspect(string)                                                 {}
func (twoStages) MustName() bool                                                 { return false }

// Only a block that is bad in both copies is lost.
func TestOpenTakesEachStagedBlockFromAnyCopy(t *testing.T) {
	t.Parallel()
	for _, second := range []int64{3, 5} {
		synctest.Test(t, func(t *testing.T) {
			d, s, v := streaming(t, func(*Options) {})
			d.write(v, 2, 0, largeWrite)
			synctest.Wait()
			kill(v)
			d.edit = func(o *Options) {
				o.Store = twoStages{stagingFolder: s, bad: [2]int64{3, second}}
				o.MissingWrites = giveUpWrites
			}
			v = d.open()
			defer kill(v)
			for at := range uint64(largeWrite / block) {
				if at != 2 || second != 3 { // a stage begins with one block for the front
					d.want(v, at*block, fill(2, block))
				} else if err := v.Read(t.Context(), make([]byte, block), at*block); !errors.Is(err, ErrDamaged) {
					t.Errorf("the block that is bad twice: %v", err)
				}
			}
		})
	}
}

// crashedWithStage returns a disk of which only a stage has the first blocks, which are 2s.
func crashedWithStage(t *testing.T) (*disk, *stagingFolder) {
	t.Helper()
	d, s, v := streaming(t, func(*Options) {})
	d.write(v, 2, 0, largeWrite)
	synctest.Wait()
	kill(v)
	return d, s
}

func TestStageThatReturnsLosesNothing(t *testing.T) {
	t.Parallel()
	for name, spoil := range map[string]func(file string) error{
		"missing": os.Remove,
		"short":   func(file string) error { return os.Truncate(file, 2*block) },
	} {
		synctest.Test(t, func(t *testing.T) {
			d, s := crashedWithStage(t)
			file := s.stages(t)[0]
			whole, err := os.ReadFile(file)
			if err := errors.Join(err, spoil(file)); err != nil {
				t.Fatal(err)
			}
			v, err := d.tryOpen()
			if err == nil {
				kill(v)
			}
			if !errors.Is(err, ErrDamaged) {
				t.Fatalf("the open with a %s stage: %v, want %v", name, err, ErrDamaged)
			}

			if err := os.WriteFile(file, whole, 0o600); err != nil {
				t.Fatal(err)
			}
			v = d.open()
			defer kill(v)
			d.want(v, 0, fill(2, largeWrite))
		})
	}
}

// stageCopies has a copy for each error, with which that copy answers reads of stages. With format.ErrCorrupt, the
// copy returns a wrong byte.
type stageCopies struct {
	twoStages
	answers []error
}

type stageCopy struct {
	objects.Store
	answer error
}

func (c stageCopy) Get(ctx context.Context, name string, off int64, p []byte) error {
	err := c.Store.Get(ctx, name, off, p)
	if n, _ := format.ParseName(name); n.Kind != format.KindStage || err != nil {
		return err
	}
	if !errors.Is(c.answer, format.ErrCorrupt) {
		return c.answer
	}
	p[0] ^= 1
	return nil
}

func (s stageCopies) Each(string) (all []objects.Store) {
	for _, answer := range s.answers {
		all = append(all, stageCopy{s.stagingFolder, answer})
	}
	return all
}

func (s stageCopies) Get(ctx context.Context, name string, off int64, p []byte) error {
	return s.Each(name)[0].Get(ctx, name, off, p)
}

func TestStageIsDamagedInOneCopy(t *testing.T) {
	t.Parallel()
	silent := errors.New("no answer")
	for name, c := range map[string]struct {
		others     []error
		open, read error
	}{
		"silent and intact": {others: []error{silent, nil}},
		"damaged":           {others: []error{format.ErrCorrupt}, read: ErrDamaged},
		"never had it":      {others: []error{objects.ErrNotExist}, read: ErrDamaged},
		"silent":            {others: []error{silent}, open: ErrDamaged},
		"missing":           {others: []error{staging.ErrMissing}, open: ErrDamaged},
		"unreadable":        {others: []error{objects.ErrUnreadable}, open: ErrDamaged},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d, s := crashedWithStage(t)
				store := stageCopies{twoStages{stagingFolder: s}, append([]error{format.ErrCorrupt}, c.others...)}
				d.edit = func(o *Options) { o.Store = store }
				v, err := d.tryOpen()
				if !errors.Is(err, c.open) {
					t.Errorf("open: %v, want %v", err, c.open)
				}
				if err != nil {
					return
				}
				defer kill(v)

				if err := v.Read(t.Context(), make([]byte, block), 0); !errors.Is(err, c.read) {
					t.Errorf("read: %v, want %v", err, c.read)
				}
				d.want(v, block, fill(2, largeWrite-block))
			})
		})
	}
}

func TestStageIsMendedFromMemory(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d, _, v := streaming(t, func(*Options) {})
		defer kill(v)
		d.write(v, 2, 0, largeWrite)
		names, _ := v.stages.needed()
		got := v.state.neededObjects().Mended(names[0], fill(9, 2*block))
		if want := append(fill(9, block), fill(2, largeWrite)...); !bytes.Equal(got, want) {
			t.Errorf("a short and damaged stage becomes %d bytes that differ from the %d written", len(got), len(want))
		}
	})
}
