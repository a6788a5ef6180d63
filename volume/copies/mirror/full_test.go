package mirror

import (
	"errors"
	"slices"
	"testing"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/reserve"
	"github.com/gravenio/graven/volume/objects"
)

// small gives hosts disks of 4 MiB, of which 1 MiB is the reserve.
func small(hosts ...*host) {
	for _, h := range hosts {
		h.stop()
		h.options.Size = 4 << 20
		h.start()
	}
}

// putSegment stores 256 KiB as a gateway stores a segment, which waits while the copies move.
func (c *cluster) putSegment(s *Store, number uint64) (n format.Name, b []byte, err error) {
	c.t.Helper()
	n, b = c.object(number, 64)
	c.until("the copies have moved", func() bool {
		err = s.Put(reserve.Leaving(c.t.Context(), 2), n.String(), b)
		return !errors.Is(err, reserve.ErrMoving)
	})
	return n, b, err
}

// Copies leave disks that have only their reserve left, and no PUT fails for good meanwhile.
func TestCopiesLeaveFullDisks(t *testing.T) {
	t.Parallel()
	for full, want := range map[int][]string{1: {"d2", "d3"}, 2: {"d3", "d4"}} {
		c := newCluster(t, 4)
		small(c.hosts[:full]...)
		s := c.gateway(c.options(), nil)
		all := map[format.Name][]byte{}
		for number := range uint64(24) {
			n, b, err := c.putSegment(s, number+1)
			if all[n] = b; err != nil {
				t.Fatalf("%d full disks, segment %d: %v", full, number+1, err)
			}
		}
		c.until("the full disks have no copy", c.isComplete(want...))
		for _, h := range c.hosts {
			for n, b := range all {
				if slices.Contains(want, h.name) && !c.has(h, n, b) {
					t.Errorf("%s lacks %v", h.name, n)
				}
			}
		}
		if free := c.hosts[0].disk.Status().Free; free < 1<<20 {
			t.Errorf("%d bytes are left of the reserve", free)
		}
	}
}

// Without another disk, the store is full, and both copies stay complete. When space is freed, it takes segments again.
func TestFullDiskAndNoOther(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	small(c.hosts[0])
	s := c.gateway(c.options(), nil)
	var stored []format.Name
	for number := uint64(1); ; number++ {
		n, _, err := c.putSegment(s, number)
		if errors.Is(err, objects.ErrFull) {
			break
		}
		if stored = append(stored, n); err != nil {
			t.Fatal(err)
		}
	}
	if free := c.hosts[0].disk.Status().Free; free < 1<<20 || !c.isComplete("d1", "d2")() {
		t.Fatalf("%d bytes are free; %q", free, c.log)
	}
	for _, n := range stored {
		if err := s.Delete(t.Context(), n.String()); err != nil {
			t.Fatal(err)
		}
	}
	if _, _, err := c.putSegment(s, 100); err != nil {
		t.Fatal(err)
	}
	c.until("the disk is not full", func() bool { return !slices.ContainsFunc(s.registry.all(), (*member).isFull) })
}

// Both hosts are drained at once, and a set has no room for four copies.
func TestDrainOfBothHosts(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 4)
	s := c.gateway(c.options(), nil)
	n, b := c.put(s, 1)
	c.mu.Lock()
	c.hosts[0].draining, c.hosts[1].draining = true, true
	c.mu.Unlock()
	c.until("both copies have moved", c.isComplete("d3", "d4"))
	if !c.has(c.hosts[2], n, b) || !c.has(c.hosts[3], n, b) {
		t.Error("a copy lacks the object")
	}
}
