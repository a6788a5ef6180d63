package logs

import (
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"regexp"
	"strconv"
	"syscall"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
)

// Of two API servers over one etcd one is killed: a daemon renews its lease and a
// writer its own at the other, a watch goes on, and commands work.
func TestServerKilled(t *testing.T) {
	e2e.Long(t)
	c := e2e.StartDev(t, t.TempDir(), "--daemons", "1", "--ttl", e2e.ShortLease.String(), "--pool-size", e2e.SmallPool)
	etcd := c.Process.Await(t, `(?m)^etcd .* (http://\S+)$`)[1]
	var servers [2]*e2e.Process
	var urls [2]string
	for i := range servers {
		servers[i] = e2e.Start(t, nil, "server", "--listen", "127.0.0.1:0", "--ttl", e2e.ShortLease.String(),
			"--etcd-insecure", "--etcd-endpoints", etcd)
		urls[i] = "http://" + servers[i].Await(t, `serving the API" address=(\S+)`)[1]
	}
	api := urls[0] + "," + urls[1]
	e2e.Start(t, nil, "agent", "--id", "d2", "--dir", filepath.Join(t.TempDir(), "d2"), "--listen", "127.0.0.1:0",
		"--api", api, "--ttl", e2e.ShortLease.String(), "--label", "host=d2", "--pool-size", e2e.SmallPool)
	c.AwaitState("d2", openapi.DaemonUp)
	watch := e2e.Start(t, nil, "watch", "--since", "1", "--api", api) // whenever it begins, it misses nothing
	e2e.Must(t, "log", "create", "l1", "--replicas", "2", "--ack", "2", "--capacity", e2e.SmallLog, "--api", api)
	watch.Await(t, "log l1 ")
	p, in := feed(t, api, "l1")
	data := e2e.RandomBytes(9, 200*e2e.TestBlock)
	pour(t, p, in, data, 0)

	servers[0].Send(t, syscall.SIGKILL)
	servers[0].Exit(t)
	for _, route := range []string{"/v1/daemons/{daemon_id}/heartbeat", "/v1/logs/{log}/renew"} {
		await.Until(t, func() string { return route + " is not asked of the other server" }, func() bool {
			return answered(t, urls[1], route) > 1
		})
	}
	e2e.Must(t, "log", "create", "l2", "--replicas", "1", "--ack", "1", "--capacity", e2e.SmallLog, "--api", api)
	watch.Await(t, "log l2 ")
	pour(t, p, in, data, len(data))
	_ = in.Close()
	if status := p.Exit(t); status != 0 {
		t.Fatalf("append: exit status %d\n%s", status, p.Stderr())
	}
	c.AwaitState("d2", openapi.DaemonUp)
}

// answered is how often a server has done what the route is for.
func answered(t *testing.T, api, route string) int {
	t.Helper()
	rsp, err := http.Get(api + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer rsp.Body.Close()
	b, err := io.ReadAll(rsp.Body)
	if err != nil {
		t.Fatal(err)
	}
	re := regexp.MustCompile(fmt.Sprintf(`(?m)^graven_http_requests_total\{method="POST",route="%s",status="200"\} (\d+)$`, regexp.QuoteMeta(route)))
	m := re.FindSubmatch(b)
	if m == nil {
		return 0
	}
	n, err := strconv.Atoi(string(m[1]))
	if err != nil {
		t.Fatal(err)
	}
	return n
}
