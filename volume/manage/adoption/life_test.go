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
		cluster string
		later   func(*shelf)
		want    []string
	}{
		"no gateway":                 {"east", func(*shelf) {}, []string{"a", "b", "c"}},
		"an idle guest":              {"east", func(s *shelf) { s.pulse(1, "east", "2") }, []string{"c"}},
		"a restored etcd":            {"ours", func(s *shelf) { s.pulse(1, "ours", "2") }, []string{"b", "c"}},
		"a write without pulses":     {"", func(s *shelf) { s.segment(1, 2, 1) }, []string{"b", "c"}},
		"a write after older pulses": {"east", func(s *shelf) { s.segment(1, 2, 1) }, []string{"c"}},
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
					s.pulse(1, c.cluster, "1")
					s.pulse(2, c.cluster, "1")
				}
				s.pulse(3, "west", "1")
				defer time.AfterFunc(3*description.PulseEvery+time.Second, func() { c.later(s) }).Stop()
				if got := s.adoptable(); !slices.Equal(got, c.want) {
					t.Errorf("%q can be adopted, want %q", got, c.want)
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
	err = catalog.Watch(s.t.Context(), s.store, plan, "ours", WatchTime)
	plan, planned = catalog.Plan(nil, true)
	if err := errors.Join(err, planned); err != nil {
		s.t.Fatal(err)
	}
	for _, step := range plan.Steps {
		names = append(names, step.Name)
	}
	return names
}
