package mirror

import (
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/format"
)

// empty removes a host's copies while its agent restarts.
func (c *cluster) empty(h *host) {
	h.stop()
	if err := os.RemoveAll(copies.Folder(h.dir, "")); err != nil {
		c.t.Error(err)
	}
	h.start()
}

// One copy takes an object and loses its disk while the gateway waits for the other. The other one stays complete: it is the last.
func TestCopyIsLostWhileTheOtherIsAway(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	n, b := c.object(2, 3)
	var lose atomic.Pointer[func()]
	o := c.options()
	o.Every, o.Transport = time.Hour, &watched{&http.Transport{}, func(r *http.Request) {
		if do := lose.Load(); do != nil && r.Method == http.MethodPut && r.URL.Host == c.hosts[1].address {
			(*do)()
		}
	}}
	s := c.gateway(o, nil)
	c.put(s, 1)
	c.hosts[1].stop()
	once := sync.OnceFunc(func() {
		c.until("d1 has the object", func() bool {
			s.registry.mu.Lock()
			defer s.registry.mu.Unlock()
			return len(s.registry.set.Having(n)) > 0
		})
		c.hosts[0].stop()
	})
	lose.Store(&once)
	if err := s.Put(t.Context(), n.String(), b); err == nil || c.logged("d2 incomplete") > 0 {
		t.Errorf("%v; the record has changed so: %q", err, c.log)
	}
}

// A copy is emptied, and made again, after it was listed for a comparison. That list says nothing about it.
func TestCopyIsEmptiedWhileItIsCompared(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	first := c.gateway(c.options(), nil)
	n, b := c.put(first, 1)
	if err := first.Close(); err != nil {
		t.Fatal(err)
	}
	c.state.Copies[1].Complete = false
	var otherListed atomic.Bool
	opened := make(chan *Store, 1)
	meanwhile := sync.OnceFunc(func() {
		s := <-opened
		c.empty(c.hosts[1])
		c.put(s, 2) // finds that it is gone
		c.put(s, 3) // makes it again
	})
	o := c.options()
	transport := &afterLists{f: func(host string) {
		if host == c.hosts[1].address && otherListed.Load() {
			meanwhile()
		}
		otherListed.Store(host == c.hosts[0].address)
	}}
	t.Cleanup(transport.CloseIdleConnections)
	o.Patience, o.Transport = time.Minute, transport
	opened <- c.gateway(o, []format.ID{c.state.Copies[0].ID})
	c.until("it is complete", c.isComplete("d1", "d2"))
	if len(opened) > 0 || !c.has(c.hosts[1], n, b) {
		t.Errorf("it is called complete, and lacks an object or was never emptied; %q", c.log)
	}
}
