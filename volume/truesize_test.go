package volume

import (
	"context"
	"encoding/binary"
	"maps"
	"strings"
	"sync"
	"testing"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// These tests cross the borders between segments, objects of pages and checkpoints at the sizes that users have.

// memory is a store in memory.
type memory struct {
	mu      sync.Mutex
	objects map[string][]byte
}

func (m *memory) Put(_ context.Context, name string, b []byte) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.objects[name] = append([]byte(nil), b...)
	return nil
}

func (m *memory) get(name string) ([]byte, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if b, ok := m.objects[name]; ok {
		return b, nil
	}
	return nil, objects.ErrNotExist
}

func (m *memory) Get(_ context.Context, name string, off int64, p []byte) error {
	b, err := m.get(name)
	if err == nil && copy(p, b[min(off, int64(len(b))):]) < len(p) {
		err = objects.ErrShort
	}
	return err
}

func (m *memory) Tail(_ context.Context, name string, most int64) ([]byte, error) {
	b, err := m.get(name)
	return b[max(0, int64(len(b))-most):], err
}

func (m *memory) Delete(_ context.Context, name string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.objects, name)
	return nil
}

func (m *memory) List(_ context.Context, prefix string, visit func(name string, size int64) error) error {
	m.mu.Lock()
	now := maps.Clone(m.objects)
	m.mu.Unlock()
	for name, b := range now {
		if strings.HasPrefix(name, prefix) {
			if err := visit(name, int64(len(b))); err != nil {
				return err
			}
		}
	}
	return nil
}

func (m *memory) Close() error { return nil }

func (m *memory) count(kind format.Kind) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	n := 0
	for name := range m.objects {
		if strings.Contains(name, "/"+string(rune(kind))+"/") {
			n++
		}
	}
	return n
}

// newTrueDisk returns a disk with a store in memory, segments of the usual size, and a log that has room for them.
func newTrueDisk(t *testing.T, size uint64, checkpointSegments int) (*disk, *memory) {
	t.Helper()
	store := &memory{objects: map[string][]byte{}}
	d := newDisk(t)
	d.log = newRingLog(64 << 20)
	d.edit = func(o *Options) {
		o.Size, o.Store, o.SegmentBlocks, o.CheckpointSegments = size, store, 0, checkpointSegments
	}
	return d, store
}

// numbered returns blocks that begin with their own number on the disk.
func numbered(off, n uint64) []byte {
	p := make([]byte, n)
	for i := uint64(0); i < n; i += block {
		binary.LittleEndian.PutUint64(p[i:], (off+i)/block+1)
	}
	return p
}

// After a checkpoint, reads cross the borders of segments: consecutive references that lie in two objects.
func TestReadAcrossSegments(t *testing.T) {
	t.Parallel()
	const from, n = 1<<20 + block, 33 << 20
	d, store := newTrueDisk(t, 64<<20, 1)
	v := d.open()
	for off := uint64(from); off < from+n; off += 1 << 20 {
		if err := v.Write(context.Background(), numbered(off, 1<<20), off); err != nil {
			t.Fatal(err)
		}
	}
	checkpoint(t, v)
	if store.count(format.KindSegment) < 5 {
		t.Fatalf("%d segments", store.count(format.KindSegment))
	}
	for range 2 {
		d.want(v, 9<<20, numbered(9<<20, 64<<10))
		d.want(v, from, numbered(from, n))
		kill(v)
		v = d.open()
	}
	kill(v)
}

// The map's pages are in objects of 2048. A merge reads pages that follow one another in two of them.
func TestMergeAcrossObjectsOfPages(t *testing.T) {
	t.Parallel()
	const pages = format.MaxBlocks + 100
	d, store := newTrueDisk(t, pages*pageBytes, 1)
	v := d.open()
	for round := range byte(3) {
		for i := uint64(round) * 100; i < pages; i++ { // a merge reads 256 pages at a time, from the first changed one on
			d.write(v, round+1, i*pageBytes+uint64(round)*block, block)
		}
		checkpoint(t, v)
		if damage := v.Stats().Damaged; len(damage) > 0 {
			t.Errorf("damage is reported: %v", damage)
		}
		kill(v)
		v = d.open() // which has no page in its cache
	}
	if store.count(format.KindPages) < 2 {
		t.Fatalf("%d objects of pages", store.count(format.KindPages))
	}
	for i := uint64(200); i < pages; i++ {
		d.want(v, i*pageBytes, append(append(fill(1, block), fill(2, block)...), fill(3, block)...))
	}
	kill(v)
}

// Checkpoints are made by themselves, and the next open reads only what came later. Small segments are merged.
func TestCheckpointAfterManySegments(t *testing.T) {
	t.Parallel()
	const n = checkpointMax + 10
	d, store := newTrueDisk(t, 64<<20, 0)
	v := d.open()
	for i := range uint64(n) {
		if err := v.Write(context.Background(), numbered(i*block, block), i*block); err != nil {
			t.Fatal(err)
		}
		if err := v.pack(context.Background()); err != nil {
			t.Fatal(err)
		}
	}
	if err := v.Close(context.Background()); err != nil {
		t.Fatal(err)
	}
	if store.count(format.KindSegment) >= n || store.count(format.KindMerged) == 0 || store.count(format.KindCheckpoint) == 0 {
		t.Errorf("%d segments, %d merged objects, %d checkpoints", store.count(format.KindSegment), store.count(format.KindMerged), store.count(format.KindCheckpoint))
	}
	v = d.open()
	d.want(v, 0, numbered(0, n*block))
	kill(v)
}
