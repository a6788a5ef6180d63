package mirror

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// Each object is on two hosts, and can be read, listed and deleted.
func TestCopies(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	s := c.gateway(c.options(), nil)
	n, b := c.put(s, 1)
	for _, h := range c.hosts {
		if !c.has(h, n, b) {
			t.Errorf("%s lacks the object", h.name)
		}
	}
	got := make([]byte, 100)
	if err := s.Get(t.Context(), n.String(), 50, got); err != nil || !slices.Equal(got, b[50:150]) {
		t.Errorf("a part of it: %v", err)
	}
	if tail, err := s.Tail(t.Context(), n.String(), 192); err != nil || !slices.Equal(tail, b[len(b)-192:]) {
		t.Errorf("its end: %v", err)
	}
	listed := []string{}
	if err := s.List(t.Context(), c.volume.String()+"/", func(name string, size int64) error {
		if size != int64(len(b)) {
			t.Errorf("%s has %d bytes", name, size)
		}
		listed = append(listed, name)
		return nil
	}); err != nil || !slices.Equal(listed, []string{n.String()}) {
		t.Errorf("listed %q, %v", listed, err)
	}
	if err := s.Delete(t.Context(), n.String()); err != nil {
		t.Fatal(err)
	}
	if err := s.Get(t.Context(), n.String(), 0, got); !errors.Is(err, objects.ErrNotExist) {
		t.Errorf("a deleted object: %v", err)
	}
}

// A host that is away for a moment gets only what it missed. Meanwhile a third one has the new objects.
func TestHostIsAway(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	s := c.gateway(c.options(), nil)
	old, oldBytes := c.put(s, 1)
	c.until("both are complete", c.isComplete("d1", "d2"))
	c.hosts[1].stop()
	n, b := c.put(s, 2)
	if !c.has(c.hosts[2], n, b) || c.has(c.hosts[2], old, oldBytes) {
		t.Error("the third host does not have just the new object")
	}
	if err := s.Get(t.Context(), old.String(), 0, make([]byte, 10)); err != nil {
		t.Errorf("read an old object: %v", err)
	}
	c.hosts[1].start()
	c.until("the host is complete again, and the third copy is gone", c.isComplete("d1", "d2"))
	if !c.has(c.hosts[1], n, b) {
		t.Error("the host that came back lacks an object")
	}
}

// When a host has what it missed, the third one does not get the rest while the log has yet to name the first.
func TestThirdHostStaysBehind(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	s, err := New(t.Context(), c.options())
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	var slow atomic.Bool
	if err := s.Begin(t.Context(), nil, true, func() {
		if !slow.Load() {
			s.Named(s.ToName())
		}
	}, func() {}); err != nil {
		t.Fatal(err)
	}
	old, oldBytes := c.put(s, 1)
	c.until("both are complete", c.isComplete("d1", "d2"))
	c.hosts[1].stop()
	n, b := c.put(s, 2)
	slow.Store(true)
	c.hosts[1].start()
	c.until("the host has what it missed", func() bool { return c.has(c.hosts[1], n, b) })
	c.mu.Lock()
	asked := c.asked
	c.mu.Unlock()
	c.until("the gateway looks at the copies some more times", func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		return c.asked > asked+5
	})
	if c.has(c.hosts[2], old, oldBytes) {
		t.Error("the third host gets an old object")
	}
	slow.Store(false)
	c.until("the third copy is gone", c.isComplete("d1", "d2"))
}

// A host that stays away, or comes back with a new disk, is replaced.
func TestHostIsLost(t *testing.T) {
	t.Parallel()
	for name, format := range map[string]bool{"away for good": false, "with a new disk": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 3)
			o := c.options()
			o.Grace = 200 * time.Millisecond
			s := c.gateway(o, nil)
			n, b := c.put(s, 1)
			c.until("both are complete", c.isComplete("d1", "d2"))
			c.hosts[1].stop()
			if format {
				c.hosts[1].format()
				c.hosts[1].start()
			}
			c.until("two others are complete", func() bool {
				names, all := c.complete()
				return all == 2 && len(names) == 2 && (format || slices.Equal(names, []string{"d1", "d3"}))
			})
			if format {
				return
			}
			if !c.has(c.hosts[2], n, b) {
				t.Error("the third host lacks an object")
			}
		})
	}
}

// However long a host in maintenance is away, a third host gets only the new objects.
func TestHostInMaintenance(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	c.state.Copies[1].Postponed = true
	o := c.options()
	o.Grace = time.Nanosecond
	s := c.gateway(o, nil)
	old, oldBytes := c.put(s, 1)
	c.until("both are complete", c.isComplete("d1", "d2"))
	c.hosts[1].stop()
	c.put(s, 2)
	asked := func() int {
		c.mu.Lock()
		defer c.mu.Unlock()
		return c.asked
	}
	before := asked()
	c.until("the gateway looks at the copies some more times", func() bool { return asked() > before+5 })
	if c.has(c.hosts[2], old, oldBytes) {
		t.Fatal("the third host gets an old object")
	}
	c.mu.Lock()
	c.state.Copies[1].Postponed = false
	c.mu.Unlock()
	c.until("the copy is rebuilt after the maintenance", c.isComplete("d1", "d3"))
}

// Without a third host, one copy is enough, unless the volume must have two.
func TestOnlyOneHost(t *testing.T) {
	t.Parallel()
	for _, least := range []int{1, 2} {
		c := newCluster(t, 2)
		c.state.MinCopies = least
		s := c.gateway(c.options(), nil)
		c.put(s, 1)
		c.hosts[1].stop()
		n, b := c.object(2, 1)
		err := s.Put(t.Context(), n.String(), b)
		if (err == nil) != (least == 1) {
			t.Errorf("at least %d copies: %v", least, err)
		}
		if err != nil && !strings.Contains(err.Error(), "no other host has a disk") {
			t.Errorf("it says %v", err)
		}
		c.hosts[1].start()
		c.until("the write goes on", func() bool { return s.Put(t.Context(), n.String(), b) == nil })
		c.until("both are complete", c.isComplete("d1", "d2"))
		if !c.has(c.hosts[1], n, b) {
			t.Error("the host lacks an object")
		}
	}
}

// No write succeeds that only incomplete copies have, or whose missing copies nobody knows about.
func TestNoControlPlane(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	s := c.gateway(c.options(), nil)
	c.put(s, 1)
	c.until("both are complete", c.isComplete("d1", "d2"))
	c.mu.Lock()
	c.away = true
	c.mu.Unlock()
	c.put(s, 2)
	c.hosts[1].stop()
	n, b := c.object(3, 1)
	if err := s.Put(t.Context(), n.String(), b); err == nil {
		t.Error("a write succeeds, and nobody knows that a copy lacks it")
	}
	c.mu.Lock()
	c.away = false
	c.mu.Unlock()
	if err := s.Put(t.Context(), n.String(), b); err != nil {
		t.Error(err)
	}
}

// spoil changes a byte of an object in a host's copy, and returns its file.
func (c *cluster) spoil(h *host, n format.Name, at int) {
	c.t.Helper()
	for id, o := range c.places {
		if o != h {
			continue
		}
		path := filepath.Join(copies.Folder(h.dir, id.String()), n.String())
		b, err := os.ReadFile(path)
		if err != nil {
			c.t.Fatal(err)
		}
		b[at] ^= 1
		if err := os.WriteFile(path, b, 0o600); err != nil {
			c.t.Fatal(err)
		}
	}
}

// An object that is damaged in one copy, or in two at different places, is whole again after a while.
func TestDamage(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	s := c.gateway(c.options(), nil)
	n, b := c.put(s, 1)
	c.until("both are complete", c.isComplete("d1", "d2"))
	for _, places := range [][]int{{4096 + 5}, {4096 + 5, 2*4096 + 5}, {5, 3*4096 + 5}} {
		for i, at := range places {
			c.spoil(c.hosts[i], n, at)
		}
		s.Suspect(n.String()) // a volume that finds damage tells
		c.until("the object is whole", func() bool { return c.has(c.hosts[0], n, b) && c.has(c.hosts[1], n, b) })
	}
}

// After a restore of etcd, the copies count that the log names, also those that the record lacks.
func TestEtcdRestored(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	o := c.options()
	o.Grace = 100 * time.Millisecond
	s := c.gateway(o, nil)
	c.put(s, 1)
	c.until("both are complete", c.isComplete("d1", "d2"))
	c.mu.Lock()
	old := c.state
	old.Copies = slices.Clone(old.Copies)
	c.mu.Unlock()
	c.hosts[1].stop()
	c.until("the third host is complete", c.isComplete("d1", "d3"))
	n, _ := c.put(s, 2) // which the second host lacks
	named := s.ToName()
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	for i := range old.Copies {
		old.Copies[i].Complete = false
	}
	c.state = old
	c.hosts[0].stop()
	c.hosts[1].start()
	s = c.gateway(c.options(), named)
	if err := s.Get(t.Context(), n.String(), 0, make([]byte, 10)); err != nil {
		t.Errorf("%v", err)
	}
	c.hosts[0].start()
	c.until("two are complete", func() bool { names, all := c.complete(); return len(names) == 2 && all == 2 })
}

// A gateway on the copy's host reads from its folder.
func TestNear(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	for _, h := range c.hosts {
		h.hidden = false
	}
	s := c.gateway(c.options(), nil)
	n, b := c.put(s, 1)
	if err := s.Close(); err != nil { // the folders have been made since
		t.Fatal(err)
	}
	s, err := New(t.Context(), c.options()) // without Begin, nobody notices that the daemons are gone
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for _, h := range c.hosts {
		h.stop()
	}
	got := make([]byte, len(b))
	if err := s.Get(t.Context(), n.String(), 0, got); err != nil || !slices.Equal(got, b) {
		t.Errorf("read: %v", err)
	}
	if !s.GetNow(n.String(), 0, got) {
		t.Error("it is not at hand")
	}
}
