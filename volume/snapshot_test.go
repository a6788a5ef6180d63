package volume

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/lookup"
	"github.com/gravenio/graven/volume/objects"
)

// take takes a snapshot, whose ID is made of its name.
func take(t *testing.T, v *Volume, name string) format.ID {
	t.Helper()
	id := format.ID{}
	copy(id[:], name)
	if s, err := v.TakeSnapshot(context.Background(), id, name); err != nil || s.Name != name || s.ID != id || s.Size != v.Size() || time.Since(s.Time) > time.Minute {
		t.Fatalf("%+v, %v", s, err)
	}
	return id
}

func openSnapshot(t *testing.T, v *Volume, name string) *Snapshot {
	t.Helper()
	s, err := v.OpenSnapshot(context.Background(), name)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// wantPast compares a part of a snapshot.
func wantPast(t *testing.T, v *Volume, name string, off uint64, want []byte) {
	t.Helper()
	s := openSnapshot(t, v, name)
	defer s.Close()
	got := make([]byte, len(want))
	if err := s.Read(context.Background(), got, off); err != nil || !bytes.Equal(got, want) {
		t.Errorf("%s at %d: %v, %.40x; want %.40x", name, off, err, got, want)
	}
}

func names(v *Volume) string {
	var all []string
	for _, s := range v.Snapshots() {
		all = append(all, s.Name)
	}
	return strings.Join(all, " ")
}

// Snapshots keep what the disk was, through segments, objects of pages and checkpoints of the size that users have, and what only they had comes
// back when they are deleted.
func TestSnapshots(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const n = 20 << 20 // more than two segments
		d, store := newSpace(t, (format.MaxBlocks+10)*pageBytes, func(*Options) {})
		v := d.open()
		for i := range uint64(format.MaxBlocks + 10) { // more than one object of pages
			d.write(v, 9, i*pageBytes+100*block, block)
		}
		first := make([]byte, n)
		copy(first, fill(1, n))
		for i := uint64(0); i < n; i += pageBytes {
			copy(first[i+100*block:], fill(1, block))
		}
		d.write(v, 1, 0, n)
		monday := take(t, v, "monday")
		d.write(v, 2, 0, n/2)
		take(t, v, "tuesday")
		if err := v.Discard(context.Background(), 0, n/4); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			if names(v) != "monday tuesday" {
				t.Errorf("snapshots %s", names(v))
			}
			wantPast(t, v, "monday", 0, first)
			wantPast(t, v, "monday", (format.MaxBlocks+9)*pageBytes+100*block, fill(9, block))
			wantPast(t, v, "tuesday", n/2-100, append(fill(2, 100), fill(1, 100)...))
			d.want(v, 0, make([]byte, n/4))
			d.want(v, n/4, fill(2, n/4))
			time.Sleep(5 * time.Minute)
			all := v.Snapshots()
			if all[0].Alone != n/2 || all[1].Alone != n/4 {
				t.Errorf("alone are %d and %d bytes", all[0].Alone, all[1].Alone)
			}
			kill(v)
			v = d.open()
		}
		if got := changes(t, v, "tuesday", "monday", 0, n); got != fmt.Sprintf("c%d u%d ", n/2, n/2) {
			t.Errorf("changes %s", got)
		}
		size, used := store.size(), v.Stats().Used
		if err := v.DeleteSnapshot(context.Background(), monday); err != nil || names(v) != "tuesday" {
			t.Errorf("%v, snapshots %s", err, names(v))
		}
		if _, err := v.OpenSnapshot(context.Background(), "monday"); !errors.Is(err, ErrNoSnapshot) {
			t.Errorf("a deleted snapshot: %v", err)
		}
		time.Sleep(5 * time.Minute)
		if freed := size - store.size(); freed < n/2*9/10 || v.Stats().Used != used || v.Stats().Freeing > 0 {
			t.Errorf("%d bytes are freed, of %d; %+v, used were %d", freed, n/2, v.Stats(), used)
		}
		wantPast(t, v, "tuesday", n/2-100, append(fill(2, 100), fill(1, 100)...))
		kill(v)
	})
}

// changes returns the parts of a range that have changed between two snapshots, as text: c or u, each with its length in bytes.
func changes(t *testing.T, v *Volume, name, older string, off, n uint64) string {
	t.Helper()
	s := openSnapshot(t, v, name)
	defer s.Close()
	text, length, was := "", uint64(0), false
	add := func() {
		if length > 0 {
			text += fmt.Sprintf("%c%d ", map[bool]rune{true: 'c', false: 'u'}[was], length)
		}
	}
	if err := s.Changes(context.Background(), older, off, n, func(n uint64, changed bool) bool {
		if changed != was {
			add()
			length, was = 0, changed
		}
		length += n
		return true
	}); err != nil {
		t.Fatal(err)
	}
	add()
	return text
}

// What can't be done is refused, and says why. A call that is repeated does nothing.
func TestSnapshotRules(t *testing.T) {
	t.Parallel()
	d := newDisk(t)
	v := d.open()
	ctx := context.Background()
	id := take(t, v, "a")
	if s, err := v.TakeSnapshot(ctx, id, "a"); err != nil || s.Name != "a" || names(v) != "a" {
		t.Errorf("repeated: %+v, %v; snapshots %s", s, err, names(v))
	}
	if _, err := v.TakeSnapshot(ctx, format.ID{9}, "a"); !errors.Is(err, ErrSnapshotExists) {
		t.Errorf("a name that is taken: %v", err)
	}
	for _, name := range []string{"", "a b", "../a", strings.Repeat("x", 64)} {
		if _, err := v.TakeSnapshot(ctx, format.ID{9}, name); !errors.Is(err, ErrSnapshots) {
			t.Errorf("the name %q: %v", name, err)
		}
	}
	if _, err := v.OpenSnapshot(ctx, "b"); !errors.Is(err, ErrNoSnapshot) {
		t.Errorf("an unknown snapshot: %v", err)
	}
	if err := v.Rollback(ctx, format.ID{9}); !errors.Is(err, ErrNoSnapshot) {
		t.Errorf("a rollback to an unknown snapshot: %v", err)
	}
	kill(v)
}

// A deleted snapshot that is being read stays until the reader has gone.
func TestSnapshotIsReadWhileDeleted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const n = 20 << 20
		d, store := newSpace(t, 64<<20, func(*Options) {})
		v := d.open()
		d.write(v, 1, 0, n)
		id := take(t, v, "a")
		d.write(v, 2, 0, n)
		s := openSnapshot(t, v, "a")
		if err := v.DeleteSnapshot(context.Background(), id); err != nil {
			t.Fatal(err)
		}
		if _, err := v.TakeSnapshot(context.Background(), format.ID{9}, "a"); err != nil { // the name is free
			t.Fatal(err)
		}
		time.Sleep(10 * time.Minute)
		got := make([]byte, n)
		if err := s.Read(context.Background(), got, 0); err != nil || !bytes.Equal(got, fill(1, n)) {
			t.Errorf("%v, %.40x", err, got)
		}
		s.Close()
		s.Close()
		time.Sleep(time.Minute)
		if size := store.size(); size > n*11/10 {
			t.Errorf("%d bytes are stored", size)
		}
		wantPast(t, v, "a", 0, fill(2, n))
		kill(v)
	})
}

// A rollback makes the disk what it was, and newer snapshots stay, whatever is deleted then.
func TestRollback(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const n = 20 << 20
		d, store := newSpace(t, 64<<20, func(*Options) {})
		v := d.open()
		d.write(v, 1, 0, n)
		a := take(t, v, "a")
		d.write(v, 2, 0, n)
		b := take(t, v, "b")
		d.write(v, 3, 0, n)
		if err := v.Rollback(context.Background(), a); err != nil {
			t.Fatal(err)
		}
		if err := v.Write(context.Background(), fill(4, block), 0); !errors.Is(err, ErrClosed) {
			t.Errorf("a write after a rollback: %v", err)
		}
		if err := v.Close(context.Background()); err != nil {
			t.Error(err)
		}
		v = d.open()
		d.want(v, 0, fill(1, n))
		d.write(v, 4, 0, block)
		if err := v.DeleteSnapshot(context.Background(), a); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Minute)
		wantPast(t, v, "b", 0, fill(2, n))
		d.want(v, 0, append(fill(4, block), fill(1, n-block)...))
		if err := v.DeleteSnapshot(context.Background(), b); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Minute)
		d.want(v, 0, append(fill(4, block), fill(1, n-block)...))
		if size := store.size(); size > n*11/10 || names(v) != "" {
			t.Errorf("%d bytes are stored; snapshots %s", size, names(v))
		}
		kill(v)
	})
}

// When log and store are full, deleting a snapshot makes room.
func TestDeleteInFullStore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const n = 40 << 20
		small := newLimited(5 * n / 2)
		d, store := newSpace(t, 64<<20, func(o *Options) { o.Store = small })
		small.memory = store
		v := d.open()
		d.write(v, 1, 0, n)
		id := take(t, v, "a")
		var err error
		for i := 0; err == nil && i < 100; i++ {
			err = v.Write(context.Background(), fill(byte(2+i%2), n/4), uint64(i%4)*n/4)
		}
		if !errors.Is(err, ErrFull) {
			t.Fatalf("a full store: %v", err)
		}
		if err := v.DeleteSnapshot(context.Background(), id); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		d.write(v, 9, 0, n)
		d.want(v, 0, fill(9, n))
		if err := v.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
}

// Some snapshots can be taken while the store is away; the next one waits. All have what the disk was.
func TestSnapshotsWithoutStore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d, memory := newSpace(t, 64<<20, func(*Options) {})
		away := &faulty{Store: memory}
		first := d.edit
		d.edit = func(o *Options) {
			first(o)
			o.Store = away
		}
		v := d.open()
		away.fail(errors.New("the store is away"))
		for i := range byte(maxTaken) {
			d.write(v, i+1, 0, 8*block)
			take(t, v, fmt.Sprint(i))
		}
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		if _, err := v.TakeSnapshot(ctx, format.ID{99}, "late"); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("one more: %v", err)
		}
		kill(v)
		away.fail(nil)
		v = d.open()
		take(t, v, "late")
		for i := range byte(maxTaken) {
			wantPast(t, v, fmt.Sprint(i), 0, fill(i+1, 8*block))
		}
		if all := names(v); all != "0 1 2 3 4 5 6 7 late" {
			t.Errorf("snapshots %s", all)
		}
		kill(v)
	})
}

// One copy of a snapshot's checkpoint is enough, and is copied again. Without both, the snapshot can't be read; the disk can, and deleting the
// snapshot frees what it had.
func TestDamagedSnapshot(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const n = 20 << 20
		d, store := newSpace(t, 64<<20, func(*Options) {})
		v := d.open()
		d.write(v, 1, 0, n)
		id := take(t, v, "a")
		openSnapshot(t, v, "a").Close()
		d.write(v, 2, 0, n)
		time.Sleep(5 * time.Minute)
		v.state.mu.Lock()
		all := v.state.layout.Snapshots()
		v.state.mu.Unlock()
		var copies []string
		for _, kind := range lookup.Kinds {
			copies = append(copies, format.Name{Volume: v.opts.ID, Kind: kind, Number: all[0].Checkpoint}.String())
		}
		kill(v)
		for _, lost := range copies {
			if err := store.Delete(context.Background(), lost); err != nil {
				t.Fatal(err)
			}
			v = d.open()
			wantPast(t, v, "a", 0, fill(1, n))
			time.Sleep(time.Minute)
			kill(v)
			if !store.names()[lost] {
				t.Errorf("%s is not copied again", lost)
			}
		}
		for _, lost := range copies {
			if err := store.Delete(context.Background(), lost); err != nil {
				t.Fatal(err)
			}
		}
		v = d.open()
		if _, err := v.OpenSnapshot(context.Background(), "a"); !errors.Is(err, ErrDamaged) || !errors.Is(err, objects.ErrNotExist) {
			t.Errorf("a lost snapshot: %v", err)
		}
		if len(v.Stats().Damaged) == 0 {
			t.Error("no damage is reported")
		}
		d.want(v, 0, fill(2, n))
		if err := v.DeleteSnapshot(context.Background(), id); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Minute)
		d.want(v, 0, fill(2, n))
		if size := store.size(); size > n*11/10 {
			t.Errorf("%d bytes are stored", size)
		}
		kill(v)
	})
}

// Writes go on while a snapshot is taken, and those that were acknowledged before are in it.
func TestSnapshotUnderWrites(t *testing.T) {
	t.Parallel()
	d, _ := newTrueDisk(t, 64<<20, 3)
	v := d.open()
	defer kill(v)
	for i := range byte(5) {
		d.write(v, i+1, 0, 9<<20)
		take(t, v, fmt.Sprint(i))
		done := make(chan struct{})
		go func() {
			defer close(done)
			d.write(v, i+100, 9<<20, 9<<20)
		}()
		wantPast(t, v, fmt.Sprint(i), 0, fill(i+1, 9<<20))
		<-done
	}
	if !slices.IsSortedFunc(v.Snapshots(), func(a, b SnapshotInfo) int { return a.Time.Compare(b.Time) }) {
		t.Errorf("not in their order: %+v", v.Snapshots())
	}
}
