package clusters

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/testport"
)

// refuser is an HTTP server that refuses all requests, and counts them.
type refuser struct {
	*httptest.Server
	requests atomic.Int64
}

func newRefuser(t *testing.T) *refuser {
	t.Helper()
	r := &refuser{}
	r.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		r.requests.Add(1)
		w.WriteHeader(http.StatusForbidden)
	}))
	t.Cleanup(r.Close)
	return r
}

// A host has a proxy for webhooks or for S3, which does not lead into the cluster.
func TestServicesPassAProxyBy(t *testing.T) {
	e2e.Long(t)
	disk.Tool(t, "env")
	// Go uses no proxy for loopback, but knows its name only in lower case.
	asRemote := func(address string) string { return "http://LOCALHOST:" + address[strings.LastIndex(address, ":")+1:] }
	start := func(t *testing.T, proxy *refuser, line string) {
		t.Helper()
		e2e.StartProgram(t, nil, "env", strings.Fields(fmt.Sprintf(
			"HTTPS_PROXY=%s HTTP_PROXY=%[1]s NO_PROXY= no_proxy= graven %s", proxy.URL, line))...)
	}
	startEtcd := func(t *testing.T, proxy *refuser, otherMembers string) (address string) {
		t.Helper()
		dir, peer, address := t.TempDir(), testport.Reserve(t), testport.Reserve(t)
		e2e.WriteFile(t, filepath.Join(dir, "etcd.yaml"), fmt.Sprintf("name: a\ndata-dir: %s/data\n"+
			"listen-client-urls: http://%s\nadvertise-client-urls: http://%[2]s\nlisten-peer-urls: http://%s\n"+
			"initial-advertise-peer-urls: http://%[3]s\ninitial-cluster: a=http://%[3]s%s\n",
			dir, address, peer, otherMembers))
		start(t, proxy, "etcd --config-file "+filepath.Join(dir, "etcd.yaml"))
		return address
	}
	awaitDirect := func(t *testing.T, proxy *refuser, what string, done func() bool) {
		t.Helper()
		if await.Until(t, what, func() bool { return proxy.requests.Load() > 0 || done() }); proxy.requests.Load() > 0 {
			t.Fatalf("the proxy is asked before %s", what)
		}
	}

	t.Run("etcd", func(t *testing.T) {
		t.Parallel()
		proxy, member := newRefuser(t), newRefuser(t)
		startEtcd(t, proxy, ",b="+asRemote(member.URL))
		awaitDirect(t, proxy, "etcd asks the other member", func() bool { return member.requests.Load() > 0 })
	})
	t.Run("server and agent", func(t *testing.T) {
		t.Parallel()
		proxy, api := newRefuser(t), testport.Reserve(t)
		etcd := startEtcd(t, proxy, "")
		awaitListener(t, etcd)
		start(t, proxy, "server --listen "+api+" --etcd-insecure --etcd-endpoints "+asRemote(etcd))
		awaitDirect(t, proxy, "the server is ready", func() bool {
			_, _, status := e2e.Run(t, nil, "status", "--api", api)
			return status == 0
		})
		start(t, proxy, fmt.Sprint("agent --id d1 --listen 127.0.0.1:0 --pool-size ", e2e.SmallPool, " --dir ",
			t.TempDir(), " --api ", asRemote(api)))
		awaitDirect(t, proxy, "the agent is up", func() bool {
			d, err := e2e.Observer{T: t, API: "http://" + api}.TryDaemon("d1")
			return err == nil && d.State == openapi.DaemonUp
		})
	})
}
