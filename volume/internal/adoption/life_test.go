package adoption

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/internal/volumes/description"
)

func (s *shelf) pulse(volume byte, cluster, beat string) {
	s.put(description.PulseObject(idOf(volume).String()), description.Pulse{ClusterID: cluster, Beat: beat}.Encode())
}

func TestWatch(t *testing.T) {
	t.Parallel()
	// The volumes are a, b and c. The first two are of one cluster, and a may have a gateway.
	for name, c := range map[string]struct {
		cluster, beat string
		later         func(*shelf)
		want          []string
		waits         bool
	}{
		"all are closed":    {"east", "", func(*shelf) {}, []string{"a", "b", "c"}, false},
		"a crashed gateway": {"east", "1", func(*shelf) {}, []string{"a", "b", "c"}, true},
		"an idle guest":     {"east", "1", func(s *shelf) { s.pulse(1, "east", "2") }, []string{"c"}, true},
		"a stopping guest":  {"east", "1", func(s *shelf) { s.pulse(1, "east", "") }, []string{"c"}, true},
		"a restored etcd":   {"ours", "1", func(s *shelf) { s.pulse(1, "ours", "2") }, []string{"b", "c"}, true},
		"a write, no pulse": {"", "", func(s *shelf) { s.segment(1, 2, 1) }, []string{"b", "c"}, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				s := newShelf(t)
				for i, name := range []string{"a", "b", "c"} {
					s.describe(byte(i+1), name, false)
					s.segment(byte(i+1), 1, 1)
				}
				if c.cluster != "" {
					s.pulse(1, c.cluster, c.beat)
					s.pulse(2, c.cluster, "")
				}
				s.pulse(3, "west", "")
				defer time.AfterFunc(3*description.PulseEvery+time.Second, func() { c.later(s) }).Stop()
				begun := time.Now() // of the bubble's clock
				if got := s.adoptable(); !slices.Equal(got, c.want) {
					t.Errorf("%q can be adopted, want %q", got, c.want)
				}
				if waited := time.Now().After(begun); waited != c.waits {
					t.Errorf("the watch has waited: %v, want %v", waited, c.waits)
				}
			})
		})
	}
}

// adoptable returns the names of the volumes that the cluster "ours" can adopt after a watch.
func (s *shelf) adoptable() (names []string) {
	s.t.Helper()
	catalog := NewCatalog(&s.known)
	err := catalog.ReadStore(s.t.Context(), s.store)
	plan, planned := catalog.Plan(nil, true)
	if err := errors.Join(err, planned); err != nil {
		s.t.Fatal(err)
	}
	err = catalog.Watch(s.t.Context(), s.store, plan, "ours")
	plan, planned = catalog.Plan(nil, true)
	if err := errors.Join(err, planned); err != nil {
		s.t.Fatal(err)
	}
	for _, step := range plan.Steps {
		names = append(names, step.Name)
	}
	return names
}
