package clusters

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/e2e"
)

// etcd reaches its quota: writes are refused at once with a type of their own,
// leases are renewed, open logs go on, people are told; and once there is room
// again all is as before.
func TestEtcdHasNoSpace(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	t.Parallel()
	const quota = 2 << 20
	s := e2e.NewSite(t, e2e.ShortLease, 3, "--quota-backend-bytes", fmt.Sprint(quota))
	s.Create("l1")
	w := s.Writer("l1")
	s.Write(w, "before")

	etcd := s.EtcdClient()
	var err error
	for i := 0; err == nil; i++ { // somebody else fills it
		_, err = etcd.Put(s.Ctx(), fmt.Sprint("filler/", i), strings.Repeat("x", 100<<10))
	}
	if !errors.Is(err, rpctypes.ErrNoSpace) {
		t.Fatal(err)
	}

	out, _, status := e2e.Run(t, nil, "doctor", "server", "--listen", "127.0.0.1:0",
		"--etcd-insecure", "--etcd-endpoints", s.Endpoints()[0])
	if status != e2e.ExitFailed || !strings.Contains(out, "alarm nospace; compact, defragment") {
		t.Errorf("doctor: status %d, %s", status, out)
	}

	_, errs, status := e2e.Run(t, nil, "log", "create", "l2", "--replicas", "3", "--capacity", "1MiB", "--api", s.API)
	if status != 1 || !strings.Contains(errs, "etcd has reached its quota") || !strings.Contains(errs, "defragment") {
		t.Errorf("create: status %d, %s", status, errs)
	}
	api := s.Show().Client().API()
	rsp, err := api.CreateLogWithResponse(s.Ctx(), nil, openapi.CreateLogRequest{Name: "l2", Replicas: 3, CapacityBytes: 1 << 20})
	s.OK(err)
	if err := openapi.Check(rsp); rsp.StatusCode() != http.StatusServiceUnavailable || !openapi.IsProblem(err, openapi.ProblemEtcdNoSpace) {
		t.Errorf("create: %d, %v", rsp.StatusCode(), err)
	}

	s.Until("the status shows it", func() bool { return slices.Contains(s.Alarms(), openapi.AlarmEtcdNoSpace) })
	for _, srv := range s.Servers() {
		s.Until(srv.Name+" is ready and says so", func() bool {
			return strings.Contains(s.Fetch(srv.URL+"/readyz"), "etcd has no space left")
		})
	}
	// Everybody keeps his lease, for longer than it lasts.
	begun := time.Now()
	for _, a := range s.Agents() {
		s.Until(a.ID+" goes on being heard", func() bool {
			d := s.Show().Daemon(a.ID)
			if d.State != openapi.DaemonUp {
				t.Fatalf("%s is %s", a.ID, d.State)
			}
			return d.LastSeen.After(begun.Add(2 * e2e.ShortLease))
		})
	}
	if l := s.Show().Log("l1"); l.Writer == nil {
		t.Error("the writer has lost its lease")
	}
	s.Write(w, "meanwhile")

	// What docs/operate/troubleshooting.md says.
	endpoint := s.Endpoints()[0]
	s.Tool("etcdctl", "--endpoints", endpoint, "del", "--prefix", "filler/")
	now, err := etcd.Get(s.Ctx(), "graven")
	s.OK(err)
	s.Tool("etcdctl", "--endpoints", endpoint, "compact", fmt.Sprint(now.Header.Revision))
	s.Tool("etcdctl", "--endpoints", endpoint, "defrag")
	s.Tool("etcdctl", "--endpoints", endpoint, "alarm", "disarm")
	s.Until("the alarm is over", func() bool { return !slices.Contains(s.Alarms(), openapi.AlarmEtcdNoSpace) })
	s.Create("l2")
	s.Append("l2", "after")
	s.Write(w, "after")
	s.OK(w.Close())
	s.Holds("l1", "before", "meanwhile", "after")
	for _, srv := range s.Servers() {
		s.Until(srv.Name+" is ready", func() bool { return s.Fetch(srv.URL+"/readyz") == "ready\n" })
	}
}
