package placement

import (
	"slices"
	"testing"
)

// Preferred daemons are chosen if the rules allow it, and if they are not much fuller.
func TestPrefer(t *testing.T) {
	t.Parallel()
	daemons := []Daemon{up("a", 900, nil), up("b", 850, nil), up("c", 880, nil), up("d", 860, nil), up("full", 700, nil), up("down", 1000, nil)}
	daemons[5].Up = false
	for _, tc := range []struct {
		n            int
		prefer, want []string
	}{
		{2, []string{"b", "d"}, []string{"b", "d"}},
		{1, []string{"b", "d"}, []string{"d"}},
		{2, []string{"down", "gone", "b", "full", "c"}, []string{"b", "c"}},
		{3, []string{"b", "b"}, []string{"b"}},
	} {
		for seed := range uint64(50) {
			ids, err := Place(daemons, Request{Replicas: tc.n, ReplicaBytes: 10, Prefer: tc.prefer}, seed)
			if err != nil || len(ids) != tc.n {
				t.Fatal(ids, err)
			}
			for _, id := range tc.want {
				if !slices.Contains(ids, id) {
					t.Errorf("of %s, %s were chosen", tc.prefer, ids)
				}
			}
		}
	}
	for seed := range uint64(50) {
		if ids, err := Place(daemons[:5], Request{Replicas: 1, Prefer: []string{"full"}, Exclude: []string{"b"}}, seed); err != nil || ids[0] == "full" {
			t.Fatal("the fullest one was chosen", ids, err)
		}
	}
}
