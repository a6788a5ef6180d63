package mirror

import (
	"os"
	"slices"
	"testing"
	"time"

	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/format"
)

// A complete copy that is no longer on its disk gets everything anew before it is called complete again.
func TestCopyVanishes(t *testing.T) {
	t.Parallel()
	for name, write := range map[string]bool{"at rest": false, "while the volume is written": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 2)
			s := c.gateway(c.options(), nil)
			n, b := c.put(s, 1)
			c.until("both have been compared", func() bool {
				s.registry.mu.Lock()
				defer s.registry.mu.Unlock()
				return !slices.ContainsFunc(s.registry.set.IDs(), func(id format.ID) bool { return !s.registry.set.IsCompared(id) })
			})
			c.hosts[1].stop()
			for id, h := range c.places {
				if h == c.hosts[1] {
					if err := os.RemoveAll(copies.Folder(h.dir, id.String())); err != nil {
						t.Fatal(err)
					}
				}
			}
			c.hosts[1].start()
			if write {
				c.put(s, 2)
			}
			c.until("the loss is on record", func() bool { return c.logged("d2 incomplete") > 0 })
			c.until("it is complete again", c.isComplete("d1", "d2"))
			if !c.has(c.hosts[1], n, b) {
				t.Errorf("it is called complete, and lacks an object; %q", c.log)
			}
		})
	}
}

// logged returns how often the record was changed so.
func (c *cluster) logged(what string) (n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, l := range c.log {
		if l == what {
			n++
		}
	}
	return n
}

// A copy that vanishes while its host is down is not made anew by the next write: that one would be empty, and could be called complete.
func TestCopyVanishesWhileItsHostIsDown(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	first := c.gateway(c.options(), nil)
	n, b := c.put(first, 1)
	named := first.ToName()
	if err := first.Close(); err != nil {
		t.Fatal(err)
	}
	o := c.options()
	o.Every, o.Patience = time.Hour, 200*time.Millisecond
	s := c.gateway(o, named)
	awake := func(f func() bool) func() bool {
		return func() bool { s.wake.Notify(); return f() }
	}
	c.until("both have been compared", awake(func() bool {
		s.registry.mu.Lock()
		defer s.registry.mu.Unlock()
		return !slices.ContainsFunc(s.registry.set.IDs(), func(id format.ID) bool { return !s.registry.set.IsCompared(id) })
	}))
	c.hosts[1].stop()
	c.put(s, 2)
	for id, h := range c.places {
		if h == c.hosts[1] {
			if err := os.RemoveAll(copies.Folder(h.dir, id.String())); err != nil {
				t.Fatal(err)
			}
		}
	}
	c.hosts[1].start()
	if err := s.registry.reload(t.Context()); err != nil { // but the copies are not asked how they are
		t.Fatal(err)
	}
	c.put(s, 3)
	c.until("it is complete again", awake(c.isComplete("d1", "d2")))
	if !c.has(c.hosts[1], n, b) {
		t.Errorf("it is called complete, and lacks an object; %q", c.log)
	}
}

// While the other complete copy is away, one whose disk was exchanged stays on record: the other host may not come back, and the disk can be found again.
func TestLostDiskStaysOnRecord(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	s := c.gateway(c.options(), nil)
	c.put(s, 1)
	c.until("both have been compared", func() bool {
		s.registry.mu.Lock()
		defer s.registry.mu.Unlock()
		return !slices.ContainsFunc(s.registry.set.IDs(), func(id format.ID) bool { return !s.registry.set.IsCompared(id) })
	})
	c.hosts[1].stop()
	c.until("d2 is known to be away", func() bool {
		return slices.ContainsFunc(s.registry.all(), func(m *member) bool { return m.registered().Condition == Down })
	})
	c.hosts[0].stop()
	c.hosts[0].format()
	c.hosts[0].start()
	c.mu.Lock()
	asked := c.asked
	c.mu.Unlock()
	c.until("the gateway has looked often", func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		return c.asked > asked+20
	})
	if n := c.logged("d1 incomplete") + c.logged("d1 removed"); n > 0 {
		t.Errorf("the copy is given up: %q", c.log)
	}
	c.hosts[1].start()
	c.until("it is replaced when the other one is back", func() bool { return c.logged("d1 incomplete")+c.logged("d1 removed") > 0 })
}

// A copy that the newest head names would be called complete after a restore of etcd. So it is not created again, empty, before another head is committed.
func TestNamedCopyIsNotCreatedAgain(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	s := c.gateway(c.options(), nil)
	c.put(s, 1)
	named := s.ToName()
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	emptied := &c.state.Copies[1]
	folder := copies.Folder(c.hosts[1].dir, emptied.ID.String())
	emptied.Complete = false
	c.hosts[1].stop()
	if err := os.RemoveAll(folder); err != nil {
		t.Fatal(err)
	}
	c.hosts[1].start()
	s, err := New(t.Context(), c.options())
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if err := s.Begin(t.Context(), named, false, func() {}, func() {}); err != nil {
		t.Fatal(err)
	}
	c.put(s, 2)
	if _, err := os.Stat(folder); err == nil {
		t.Error("it was created again")
	}
	s.Named(s.ToName())
	c.until("it is created when no head names it", func() bool { _, err := os.Stat(folder); return err == nil })
}

// Agents remove the copies of a deleted volume, for which the control plane no longer answers. A copy that a late
// gateway made anew would stay forever.
func TestCopyIsNotMadeAnewUnlessListed(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	s, h := c.gateway(c.options(), nil), c.hosts[1]
	c.put(s, 1)
	c.until("both are complete", c.isComplete("d1", "d2"))
	h.stop()
	n, b := c.put(s, 2)
	answers := func(is bool) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.away = !is
	}
	answers(false)
	h.start()
	id := parse(t, h.disk.Copies()[0].ID)
	before := s.registry.byID(id)
	if _, err := h.disk.Remove(id.String()); err != nil {
		t.Fatal(err)
	}
	c.until("the gateway misses the copy", func() bool { return s.registry.byID(id) != before })
	m := s.registry.byID(id)
	if s.reconciler.rebuilder.rebuild(t.Context(), m) == nil || m.create(t.Context(), false) == nil ||
		len(h.disk.Copies()) > 0 {
		t.Errorf("the disk has %+v", h.disk.Copies())
	}
	answers(true)
	c.until("a listed copy is complete again", c.isComplete("d1", "d2"))
	if !c.has(h, n, b) {
		t.Error("it lacks an object")
	}
}
