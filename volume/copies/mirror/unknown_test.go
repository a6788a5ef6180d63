package mirror

import (
	"errors"
	"os"
	"testing"

	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/objects"
)

// If neither the record nor a log says which copies are complete, none is removed or believed before it was compared with all others.
func TestNobodyKnows(t *testing.T) {
	t.Parallel()
	for range 4 { // the copies are in some order
		c := newCluster(t, 3)
		s := c.gateway(c.options(), nil)
		n, b := c.put(s, 1)
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		c.add(c.hosts[2])
		for i := range c.state.Copies {
			o := &c.state.Copies[i]
			o.Complete = false
			if h := c.places[o.ID]; h == c.hosts[1] {
				h.stop()
				if err := os.RemoveAll(copies.Folder(h.dir, o.ID.String())); err != nil {
					t.Fatal(err)
				}
				h.start()
			}
		}
		s, err := New(t.Context(), c.options())
		if err != nil {
			t.Fatal(err)
		}
		if err := s.Begin(t.Context(), nil, false, func() { s.Named(s.ToName()) }, func() {}); err != nil {
			t.Fatal(err)
		}
		c.until("two copies are left", func() bool { names, all := c.complete(); return all == 2 && len(names) == 2 })
		c.until("both have the object", func() bool {
			found := 0
			for _, h := range c.hosts {
				if c.has(h, n, b) {
					found++
				}
			}
			return found == 2
		})
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// While a restored record may lack copies, one more stands for them, for which reads wait.
func TestEachAfterARestore(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	s := c.gateway(c.options(), nil)
	n, _ := c.put(s, 1)
	all := s.Each(n.String())
	if len(all) != 2 {
		t.Errorf("there are %d copies", len(all))
	}
	c.until("one more stands for the unknown copies", func() bool { // the store may read the true record again at any moment
		s.registry.mu.Lock()
		restored := s.registry.set.Record()
		for i := range restored.Copies {
			restored.Copies[i].Complete = false
		}
		s.registry.set.Learn(restored)
		s.registry.mu.Unlock()
		all = s.Each(n.String())
		return len(all) == 3
	})
	last := all[len(all)-1]
	c.until("the copies are known again", func() bool { return !s.registry.isUnsure() })
	if _, err := last.Tail(t.Context(), n.String(), 1); !errors.Is(err, objects.ErrLeft) {
		t.Errorf("of %d copies, the last one answers %v", len(all), err)
	}
}
