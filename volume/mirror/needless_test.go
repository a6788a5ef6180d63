package mirror

import (
	"testing"
	"time"
)

// A damaged object that nothing needs any more does not keep an incomplete copy from being complete again: nobody can mend it.
func TestDamagedAndNeedless(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	o := c.options()
	o.Patience = 200 * time.Millisecond
	s := c.gateway(o, nil)
	n, _ := c.put(s, 1)
	c.hosts[1].stop()
	c.put(s, 2) // the second copy is incomplete now, and keeps what is deleted
	if err := s.Delete(t.Context(), n.String()); err != nil {
		t.Fatal(err)
	}
	c.spoil(c.hosts[1], n, 5)
	s.mu.Lock()
	for _, id := range s.set.IDs() {
		if c.places[id] == c.hosts[1] {
			s.set.Damaged(id, n) // its daemon has said so
		}
	}
	s.mu.Unlock()
	c.hosts[1].start()
	c.eventually("both are complete", c.isComplete("d1", "d2"))
}
