package mirror

import (
	"bytes"
	"context"
	"errors"
	"os"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// One host is away, and the other has a damaged block. The block is given up only when the first host is known to be lost, and then the volume gets its second copy.
func TestDamageInTheLastCopy(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	o := c.options()
	var lost atomic.Int64
	o.Patience, o.Grace, o.LostAfter = 200*time.Millisecond, time.Millisecond, time.Millisecond
	o.Lost = func(string, error) { lost.Add(1) }
	s := c.gateway(o, nil)
	n, b := c.put(s, 1)
	c.until("both are complete", c.isComplete("d1", "d2"))
	c.spoil(c.hosts[0], n, 2*format.BlockSize+5)
	c.hosts[1].stop()
	c.until("the object was tried for the third host", func() bool { return s.Progress().Err != nil })
	if lost.Load() > 0 {
		t.Fatal("a block is given up that a host has which may return")
	}
	c.hosts[1].format()
	c.until("the third host is complete", c.isComplete("d1", "d3"))
	want := bytes.Clone(b)
	want[2*format.BlockSize+5] ^= 1
	want, _ = format.Mend([][]byte{want}, n)
	if !c.has(c.hosts[2], n, want) || lost.Load() == 0 {
		t.Errorf("the third host lacks the other blocks, or the loss was told %d times", lost.Load())
	}
}

// badSector is a store whose medium can't read one place of each object.
type badSector struct {
	objects.Store
	at int64
}

func (b badSector) Tail(context.Context, string, int64) ([]byte, error) {
	return nil, objects.ErrUnreadable
}

func (b badSector) Get(ctx context.Context, name string, off int64, p []byte) error {
	if off <= b.at && b.at < off+int64(len(p)) {
		return objects.ErrUnreadable
	}
	return b.Store.Get(ctx, name, off, p)
}

// A bad sector costs one page of an object.
func TestReadable(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	s := c.gateway(c.options(), nil)
	n, b := c.put(s, 1)
	got, err := readable(t.Context(), badSector{s, 2*format.BlockSize + 512}, n.String())
	clear(b[2*format.BlockSize:][:format.BlockSize])
	if err != nil || !bytes.Equal(got, b) {
		t.Errorf("read %d of %d bytes, or wrong ones: %v", len(got), len(b), err)
	}
}

// A folder on this host that was emptied does not make an object an absent one.
func TestEmptiedFolder(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	c.hosts[0].hidden, c.hosts[1].hidden = false, false
	o := c.options()
	o.Every = time.Hour
	s := c.gateway(o, nil)
	c.put(s, 1)
	for id, h := range c.places {
		await.NoError(t, func() error { return os.RemoveAll(copies.Folder(h.dir, id.String())) }) // the disk may write
	}
	n, _ := c.object(1, 3)
	if _, err := s.Tail(t.Context(), n.String(), 1); err == nil || errors.Is(err, objects.ErrNotExist) {
		t.Errorf("the read ends with %v", err)
	}
}

// asClone is the control plane of a clone of the cluster's volume.
type asClone struct{ *cluster }

func (c asClone) Change(ctx context.Context, ch Change) (*State, error) {
	s, err := c.cluster.Change(ctx, ch)
	if err == nil {
		s.Origins, s.Copies = s.Copies, nil
	}
	return s, err
}

// A clone's gateway does not hear when the copies of its origin change. So it asks before it takes an object for absent or damaged.
func TestOriginHasOtherCopies(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	s := c.gateway(c.options(), nil)
	n, b := c.put(s, 1)
	c.until("both are complete", c.isComplete("d1", "d2"))
	first := slices.Clone(s.registry.all())
	clone := func() *Store {
		o := c.options()
		o.Volume, o.Control = newID(), asClone{c}
		s, err := New(t.Context(), o)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = s.Close() })
		return s
	}
	one, other := clone(), clone()
	c.mu.Lock()
	c.hosts[0].draining = true
	c.mu.Unlock()
	c.until("the third host is complete", c.isComplete("d2", "d3"))
	for _, m := range first {
		if err := os.Remove(copies.Folder(c.places[m.id].dir, m.id.String()) + "/" + n.String()); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := one.Tail(t.Context(), n.String(), 1); errors.Is(err, objects.ErrNotExist) {
		t.Errorf("the first read: %v", err)
	}
	if got, err := one.Tail(t.Context(), n.String(), copies.MaxObject); err != nil || !bytes.Equal(got, b) {
		t.Errorf("the second read: %v", err)
	}
	for _, want := range []error{objects.ErrLeft, objects.ErrNotExist} {
		all := other.Each(n.String())
		if err := all[len(all)-1].Get(t.Context(), n.String(), 0, nil); !errors.Is(err, want) {
			t.Errorf("for the copies that it may not know, the answer is %v, want %v", err, want)
		}
	}
}
