package testcluster

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/controlplane"
)

// CopyEtcd copies etcd's folder, as a snapshot of its machine does, and returns the copy.
func (c *Cluster) CopyEtcd(t *testing.T) string {
	t.Helper()
	dir, own := t.TempDir(), filepath.Join(c.dir, "etcd")
	c.reopen(t, own, errors.Join(c.plane.Close(), os.CopyFS(dir, os.DirFS(own))))
	return dir
}

// RollBackWithout is RestoreWithout for a copy of etcd's folder. The copy has etcd's cluster ID, so only the agents'
// watermarks show the rollback. The agents send no more heartbeats, as if they were pausing after the outage.
func (c *Cluster) RollBackWithout(t *testing.T, dir, volumeID string) {
	t.Helper()
	for _, way := range c.ways {
		before := way.heartbeats.Load()
		await.Until(t, "the agent has a new watermark", func() bool { return way.heartbeats.Load() > before+1 })
	}
	for _, way := range c.ways {
		way.isCut.Store(true)
	}
	err := c.plane.Close()
	c.EndGateway(volumeID)
	c.reopen(t, dir, err)
}

func (c *Cluster) reopen(t *testing.T, dir string, err error) {
	t.Helper()
	if err == nil {
		c.plane, err = controlplane.Open(t.Context(), dir, c.options)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// wayToAPI carries an agent's own requests, but not those of its proxy and its gateways.
type wayToAPI struct {
	http.Transport
	heartbeats atomic.Int64 // that were begun
	isCut      atomic.Bool
}

func (w *wayToAPI) RoundTrip(r *http.Request) (*http.Response, error) {
	if w.isCut.Load() {
		return nil, errors.New("the test has cut the way to the API")
	}
	if strings.HasSuffix(r.URL.Path, "/heartbeat") {
		w.heartbeats.Add(1)
	}
	return w.Transport.RoundTrip(r)
}
