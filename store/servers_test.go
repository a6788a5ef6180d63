package store

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/internal/test/await"
	"github.com/gravenio/graven/store/internal/schema"
)

// A server of an earlier release is known by its key in the election, beside which it writes nothing. It would delete a volume that has clones, so that
// none can be created meanwhile; other tests, which clone volumes, have to wait.
func TestOlderServers(t *testing.T) { //nolint:paralleltest // see above
	s := shared.store
	await.Until(t, "the newest servers have announced themselves", func() bool {
		return s.View().Leader() != "" && !slices.Contains(s.View().OlderServers(), s.opts.ServerName)
	})
	lease, err := shared.etcd.Client.Grant(t.Context(), 60)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := shared.etcd.Client.Put(t.Context(), fmt.Sprintf("%s/%x", schema.KeyElection, int64(lease.ID)), "h2:4711", clientv3.WithLease(lease.ID)); err != nil {
		t.Fatal(err)
	}
	await.Until(t, "the older server is seen", func() bool { return slices.Contains(s.View().OlderServers(), "h2:4711") })
	v, _ := withSnapshot(t, s)
	if _, err := s.CreateVolume(t.Context(), cloneReq(t, s, v)); !errors.Is(err, ErrOlderServers) || !strings.Contains(err.Error(), "h2:4711") {
		t.Errorf("cloned beside an older server: %v", err)
	}
	withDisks(t, s, 2)
	if _, err := s.CreateVolume(t.Context(), onDisks(t, s)); !errors.Is(err, ErrOlderServers) {
		t.Errorf("created on disks beside an older server: %v", err)
	}
	if _, err := shared.etcd.Client.Revoke(t.Context(), lease.ID); err != nil {
		t.Fatal(err)
	}
	await.Until(t, "it has gone", func() bool { return !slices.Contains(s.View().OlderServers(), "h2:4711") })
	makeClone(t, s, v)
}
