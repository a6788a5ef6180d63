package agent

import (
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/faultproxy"
	"github.com/gravenio/graven/volume/copies"
)

// An agent finds out whether it can connect to the disks of others.
func TestOtherDisksAreTested(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	id, err := copies.Format(dir)
	if err != nil {
		t.Fatal(err)
	}
	disk, err := copies.Open(dir, copies.Options{Daemon: "d2"})
	if err != nil {
		t.Fatal(err)
	}
	defer disk.Close()
	server := httptest.NewServer(copies.Handler(disk))
	defer server.Close()
	way := faultproxy.Start(t, server.Listener.Addr().String())
	way.Refuse(true)

	c := newCluster(t)
	desk, o := newDesk(c), c.options("d1")
	withDisk(t, &o)
	desk.asks(func(s *openapi.StoreTasks) {
		s.Test = []openapi.StoreAddress{
			{DaemonID: "d2", DiskID: id, Address: way.Addr()}, {DaemonID: "d3", DiskID: uuid.NewString(), Address: server.Listener.Addr().String()},
		}
	})
	start(t, o)
	unreachable := func(ids ...string) func(r *openapi.ReportStoreRequest) bool {
		return func(r *openapi.ReportStoreRequest) bool {
			return slices.EqualFunc(r.Unreachable, ids, func(u openapi.UnreachableStore, id string) bool { return u.DaemonID == id })
		}
	}
	r := desk.until(t, "both disks as unreachable", unreachable("d2", "d3"))
	if u := r.Unreachable; u[0].Address != way.Addr() || u[0].Error == "" || !strings.Contains(u[1].Error, "another daemon's disk") {
		t.Errorf("reported: %+v", u)
	}
	way.Refuse(false)
	desk.until(t, "the disk that can be reached now", unreachable("d3"))
}
