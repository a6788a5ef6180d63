package manager

import (
	"slices"
	"testing"
)

func TestLeaderYields(t *testing.T) {
	skipShort(t)
	all := newSite(t).cluster(3, Policy{})
	for _, h := range all { // one of them leads
		name, err := all[2].YieldLead(t.Context(), h.name)
		must(t, err)
		etcd := h.etcdClient()
		status, err := etcd.Status(t.Context(), etcd.endpoint)
		must(t, err)
		if status.Leader == h.state().Seat.ID || !slices.ContainsFunc(all, func(other *testHost) bool { return other != h && other.name == name }) {
			t.Errorf("%s has yielded to %q, and member %x leads", h.name, name, status.Leader)
		}
	}
}
