package volume

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// scripted is a store whose Get is answered by a function first.
type scripted struct {
	objects.Store
	get func(name string) error
}

func (s *scripted) Get(ctx context.Context, name string, off int64, p []byte) error {
	if err := s.get(name); err != nil {
		return err
	}
	return s.Store.Get(ctx, name, off, p)
}

// storedDisk is a disk with a block that only the store has, and whose reads are answered by a function first.
func storedDisk(t *testing.T, absentAfter time.Duration, get func(name string) error) (*disk, *Volume) {
	t.Helper()
	d := newDisk(t)
	d.edit = func(o *Options) {
		o.Store, o.AbsentAfter = &scripted{d.store, get}, absentAfter
	}
	v := d.open()
	d.write(v, 1, 0, 4*block)
	if err := v.Close(context.Background()); err != nil {
		t.Fatal(err)
	}
	return d, d.open()
}

// An object that is missing once, after the store was away for long, is not damaged.
func TestMissingForAMoment(t *testing.T) {
	t.Parallel()
	begun, calls := time.Now(), atomic.Int32{}
	d, v := storedDisk(t, 100*time.Millisecond, func(string) error {
		switch {
		case time.Since(begun) < 300*time.Millisecond:
			return errors.New("away")
		case calls.Add(1) == 1:
			return objects.ErrNotExist
		}
		return nil
	})
	begun = time.Now()
	d.want(v, 0, fill(1, block))
	if damage := v.Stats().Damaged; len(damage) > 0 {
		t.Errorf("damage is reported: %v", damage)
	}
	kill(v)
}

// An object that was cut off is damaged: its blocks must not be waited for for ever.
func TestTruncatedObject(t *testing.T) {
	t.Parallel()
	d, v := storedDisk(t, time.Nanosecond, func(string) error { return nil })
	defer kill(v)
	segments, err := filepath.Glob(filepath.Join(d.dir, "*", "s", "*"))
	if err != nil || len(segments) != 1 {
		t.Fatalf("segments %v, %v", segments, err)
	}
	if err := os.Truncate(segments[0], 2*block+100); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	if err := v.Read(ctx, make([]byte, block), block); !errors.Is(err, ErrDamaged) {
		t.Errorf("a block that was cut off: %v", err)
	}
	d.want(v, 0, fill(1, block))
}

// A damaged object that is replaced by a whole one is read at once.
func TestObjectIsPutBack(t *testing.T) {
	t.Parallel()
	d := newDisk(t)
	v := d.open()
	d.write(v, 1, 0, 4*block)
	if err := v.Close(context.Background()); err != nil {
		t.Fatal(err)
	}
	d.edit = func(o *Options) { o.Store = d.store.Store }
	v = d.open()
	defer kill(v)
	found, err := filepath.Glob(filepath.Join(d.dir, "*", "s", "*"))
	if err != nil || len(found) != 1 {
		t.Fatalf("%v, %v", found, err)
	}
	whole, err := os.ReadFile(found[0])
	if err == nil {
		err = os.WriteFile(found[0], make([]byte, len(whole)), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	if err := v.Read(context.Background(), make([]byte, block), 0); !errors.Is(err, ErrDamaged) {
		t.Errorf("a damaged object: %v", err)
	}
	if err := errors.Join(os.WriteFile(found[0]+".copy", whole, 0o600), os.Rename(found[0]+".copy", found[0])); err != nil {
		t.Fatal(err)
	}
	d.want(v, 0, fill(1, block))
}

// An answer of the store that was cut off says nothing about the object.
func TestAnswerCutOff(t *testing.T) {
	t.Parallel()
	calls := atomic.Int32{}
	d, v := storedDisk(t, time.Nanosecond, func(string) error {
		if calls.Add(1) <= 2 {
			return fmt.Errorf("read: %w", io.ErrUnexpectedEOF)
		}
		return nil
	})
	d.want(v, 0, fill(1, block))
	kill(v)
}

// holed is a store whose objects lack a part, if lost is set: from its fourth block on when it is ErrShort, else the fourth.
type holed struct {
	objects.Store
	lost error
}

func (h *holed) Get(ctx context.Context, name string, off int64, p []byte) error {
	const from = 4 * block // behind the checksums
	if end := off + int64(len(p)); h.lost != nil && from < end && (off < from+block || errors.Is(h.lost, objects.ErrShort)) {
		return h.lost
	}
	return h.Store.Get(ctx, name, off, p)
}

// What an object lacks is waited for once, whichever of its blocks are read in between. Another loss is waited for again: the object
// may be about to be put back.
func TestLostPartIsKnown(t *testing.T) {
	t.Parallel()
	for _, lost := range []error{objects.ErrShort, objects.ErrUnreadable} {
		synctest.Test(t, func(t *testing.T) {
			d := newDisk(t)
			store := &holed{Store: d.store}
			d.edit = func(o *Options) { o.Store, o.AbsentAfter = store, time.Minute }
			v := d.open()
			d.write(v, 1, 0, 8*block)
			if err := v.Close(context.Background()); err != nil {
				t.Fatal(err)
			}
			v = d.open()
			read := func(from, to uint64, damaged, waits bool) {
				t.Helper()
				begun := time.Now()
				err := v.Read(context.Background(), make([]byte, (to-from)*block), from*block)
				if took := time.Since(begun); errors.Is(err, ErrDamaged) != damaged || (took >= time.Minute) != waits {
					t.Errorf("%v: blocks %d to %d: %v after %v", lost, from, to, err, took)
				}
			}
			store.lost = lost
			read(0, 8, true, true)
			for range 3 {
				read(0, 3, false, false)
				read(3, 4, true, false)
				read(2, 8, true, false)
			}
			store.lost = objects.ErrNotExist
			read(3, 4, true, true)
			store.lost = nil
			read(0, 8, false, false)
			store.lost = lost
			read(3, 4, true, true)
			kill(v)
		})
	}
}

// diskWithPages returns a disk whose map has 4 pages in the store. While away is set, reads of them give an error. Each page of the disk
// begins with a block of 3, and one of 2.
func diskWithPages(t *testing.T, lost error) (d *disk, v *Volume, away *atomic.Bool) {
	t.Helper()
	d, away = newDisk(t), &atomic.Bool{}
	d.edit = func(o *Options) {
		o.AbsentAfter, o.CheckpointSegments = time.Minute, 4
		o.Store = &scripted{d.store, func(name string) error {
			if strings.Contains(name, "/p/") && away.Load() {
				return lost
			}
			return nil
		}}
	}
	v = d.open()
	for i := range uint64(testSize / pageBytes) {
		d.write(v, 1, i*pageBytes, block)
		d.write(v, 2, i*pageBytes+block, block)
	}
	segments(t, d, v, 5)
	awaitMerge(v)
	if err := v.Close(context.Background()); err != nil {
		t.Fatal(err)
	}
	return d, d.open(), away
}

// segments writes a block to each page, n times, each time into a segment of its own.
func segments(t *testing.T, d *disk, v *Volume, n int) {
	t.Helper()
	for range n {
		for i := range uint64(testSize / pageBytes) {
			d.write(v, 3, i*pageBytes, block)
		}
		if err := v.pack(context.Background()); err != nil {
			t.Fatal(err)
		}
	}
}

// awaitMerge returns when no checkpoint is being made.
func awaitMerge(v *Volume) {
	for {
		v.state.mu.Lock()
		done, freed := !v.state.layout.Merging(), v.state.progress
		v.state.mu.Unlock()
		if done {
			return
		}
		<-freed
	}
}

// An object with pages of the map is away for longer than a client waits for it, while the rest of the store works. When it is back,
// nothing is lost: the merge has waited for it.
func TestMergeWaitsForPages(t *testing.T) {
	t.Parallel()
	for _, lost := range []error{objects.ErrNotExist, objects.ErrUnreadable, objects.ErrShort} {
		synctest.Test(t, func(t *testing.T) {
			d, v, away := diskWithPages(t, lost)
			away.Store(true)
			segments(t, d, v, 5)
			time.Sleep(10 * time.Minute)
			if err := v.Read(context.Background(), make([]byte, block), block); !errors.Is(err, ErrDamaged) {
				t.Errorf("%v: a block whose page is lost: %v", lost, err)
			}
			away.Store(false)
			awaitMerge(v)
			kill(v)
			v = d.open()
			for i := range uint64(testSize / pageBytes) {
				d.want(v, i*pageBytes, append(fill(3, block), fill(2, block)...))
			}
			kill(v)
		})
	}
}

// When writes would have to stop, a merge gives lost pages up. Their blocks stay damaged until they are written again, and an alarm
// says so.
func TestMergeGivesPagesUp(t *testing.T) {
	t.Parallel()
	for _, lost := range []error{objects.ErrNotExist, objects.ErrUnreadable} {
		synctest.Test(t, func(t *testing.T) {
			d, v, away := diskWithPages(t, lost)
			away.Store(true)
			segments(t, d, v, 20)
			away.Store(false)
			awaitMerge(v)
			kill(v)
			v = d.open()
			d.want(v, 0, fill(3, block))
			if err := v.Read(context.Background(), make([]byte, block), block); !errors.Is(err, ErrDamaged) || len(v.Stats().Damaged) != 1 {
				t.Errorf("%v: a block whose page was given up: %v; damage %v", lost, err, v.Stats().Damaged)
			}
			d.write(v, 4, block, block)
			d.want(v, block, fill(4, block))
			kill(v)
		})
	}
}

const pageBytes = format.PageRefs * block

// checkpoint stores everything, and returns when a checkpoint has it.
func checkpoint(t *testing.T, v *Volume) {
	t.Helper()
	if err := v.pack(context.Background()); err != nil {
		t.Fatal(err)
	}
	for {
		v.state.mu.Lock()
		done, freed := v.state.layout.Behind() == 0, v.state.progress
		v.state.mu.Unlock()
		if done {
			return
		}
		<-freed
	}
}

// A trim of the whole disk stores no pages: there is nothing in them.
func TestTrimIsSmall(t *testing.T) {
	t.Parallel()
	d := newDisk(t)
	d.edit = func(o *Options) { o.Size, o.CheckpointSegments = 1<<40, 1 }
	v := d.open()
	d.write(v, 1, 5*pageBytes, block)
	checkpoint(t, v)
	if err := v.Discard(context.Background(), 0, 1<<40); err != nil {
		t.Fatal(err)
	}
	checkpoint(t, v)
	d.want(v, 5*pageBytes, make([]byte, block))
	var size int64
	err := d.store.List(context.Background(), "", func(name string, n int64) error {
		if strings.Contains(name, "/p/") {
			size += n
		}
		return nil
	})
	if err != nil || size > 1<<20 {
		t.Errorf("the map's pages take %d bytes, %v", size, err)
	}
	kill(v)
}

// Without both copies of its checkpoint, or the directory of a segment behind it, a volume can't be opened. The error names the object.
func TestOpenNamesDamage(t *testing.T) {
	t.Parallel()
	for name, damage := range map[string]func(path string) error{
		"missing":  os.Remove,
		"cut off":  func(path string) error { return os.Truncate(path, 100) },
		"empty":    func(path string) error { return os.Truncate(path, 0) },
		"of zeros": func(path string) error { return errors.Join(os.Truncate(path, 0), os.Truncate(path, 8192)) },
	} {
		for _, kind := range []string{"c", "s"} {
			d := newDisk(t)
			d.edit = func(o *Options) { o.CheckpointSegments = 2 }
			v := d.open()
			d.write(v, 1, 0, block)
			if err := v.pack(context.Background()); err != nil {
				t.Fatal(err)
			}
			d.write(v, 1, 0, block)
			checkpoint(t, v)
			for copies := []string(nil); len(copies) == 0; time.Sleep(time.Millisecond) {
				copies, _ = filepath.Glob(filepath.Join(d.dir, "*", "d", "*0"))
			}
			d.write(v, 2, 0, block) // in a segment behind the checkpoint
			if err := v.Close(context.Background()); err != nil {
				t.Fatal(err)
			}
			found, err := filepath.Glob(filepath.Join(d.dir, "*", kind, "*"))
			if err != nil || len(found) == 0 {
				t.Fatalf("%v, %v", found, err)
			}
			newest := found[len(found)-1]
			if err := damage(newest); err != nil {
				t.Fatal(err)
			}
			if kind == "c" {
				v := d.open() // by the second copy
				d.want(v, 0, fill(2, block))
				second := filepath.Join(filepath.Dir(filepath.Dir(newest)), "d", filepath.Base(newest))
				for mended := false; !mended; time.Sleep(time.Millisecond) {
					a, _ := os.ReadFile(newest)
					b, _ := os.ReadFile(second)
					mended = len(a) > 0 && bytes.Equal(a, b)
				}
				kill(v)
				if err := errors.Join(damage(newest), damage(second)); err != nil {
					t.Fatal(err)
				}
			}
			_, err = d.tryOpen()
			var damaged *DamagedError
			if !errors.Is(err, ErrDamaged) || !errors.As(err, &damaged) || filepath.Base(damaged.Object) != filepath.Base(newest) {
				t.Errorf("%s, %s: %v", kind, name, err)
			}
		}
	}
}
