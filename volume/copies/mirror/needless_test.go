package mirror

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/gravenio/graven/volume/copies"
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
	s.registry.mu.Lock()
	for _, id := range s.registry.set.IDs() {
		if c.places[id] == c.hosts[1] {
			s.registry.set.Damaged(id, n) // its daemon has said so
		}
	}
	s.registry.mu.Unlock()
	c.hosts[1].start()
	c.until("both are complete", c.isComplete("d1", "d2"))
}

// A copy is not removed while one that stays has damage of which only its daemon knows.
func TestAsksBeforeItRemoves(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	c.add(c.hosts[2])
	s, err := New(t.Context(), c.options())
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if err := s.recovery.findComplete(t.Context(), true, nil); err != nil { // and nothing looks after the copies
		t.Fatal(err)
	}
	n, _ := c.put(s, 1)
	s.Named(s.ToName())
	all := s.registry.all()
	for _, m := range all[1:] { // the first one would go
		path := filepath.Join(copies.Folder(c.places[m.id].dir, m.id.String()), n.String())
		if err := errors.Join(os.Remove(path), os.Mkdir(path, 0o700)); err != nil {
			t.Fatal(err)
		}
		_, _ = m.client.Tail(t.Context(), n.String(), 1) // its daemon finds out
	}
	s.reconciler.applyChanges()
	if left := s.registry.all(); !slices.Contains(left, all[0]) {
		t.Errorf("the only intact copy was removed: %q", c.log)
	}
}
