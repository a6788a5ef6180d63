package mirror

import (
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/gravenio/graven/volume/objects/pace"
)

// ranges counts the requests for parts of objects.
type ranges struct {
	http.Transport
	count atomic.Int32
}

func (c *ranges) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Header.Get("Range") != "" {
		c.count.Add(1)
	}
	return c.Transport.RoundTrip(r)
}

// The volume has no guest of its own, but its disks have just served one. So the rebuild begins with small pieces.
func TestRebuildBesideGuestsIsPaced(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	o, reads := c.options(), new(ranges)
	o.Guests, o.Transport = new(pace.Guests), reads
	s := c.gateway(o, nil)
	c.putSegments(s, 1, 8)
	c.mu.Lock()
	c.hosts[0].draining = true
	c.mu.Unlock()
	c.until("the copy has moved", c.isComplete("d2", "d3"))
	if n, b := c.object(8, 64); !c.has(c.hosts[2], n, b) || reads.count.Load() < 8*4 {
		t.Errorf("8 objects were read in %d pieces", reads.count.Load())
	}
}
