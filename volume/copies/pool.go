package copies

import (
	"cmp"
	"net/http"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/volumes/partid"
)

// Pool lets clients share their connections to agents, so that a volume with many parts needs no more than a volume with one.
type Pool struct {
	transport *http.Transport
	silence   time.Duration

	mu    sync.Mutex
	lanes map[[2]string]*lane // by disk and volume
}

// lane is the read lines to a copy, or to the further parts of a volume on one disk.
type lane struct {
	lines   *linePool // nil with ClientOptions.Transport
	convoys *convoys
}

// NewPool returns a pool. Its arguments replace TLS and Silence in the options of its clients.
func NewPool(secure Secure, limit time.Duration) *Pool {
	limit = cmp.Or(limit, silence)
	return &Pool{transport: newTransport(secure, limit), silence: limit, lanes: map[[2]string]*lane{}}
}

// Close closes the idle connections.
func (p *Pool) Close() { p.transport.CloseIdleConnections() }

// laneFor gives a first part its own lane, because only the lines of further parts serve several copies.
func (p *Pool) laneFor(o *ClientOptions) *lane {
	l := &lane{&linePool{idleTime: min(p.silence, silence) / 3}, newConvoys()} // before the agent's limit
	if o.Volume == "" || partid.Of(o.Copy) == partid.First {
		return l
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	key := [2]string{o.Disk, o.Volume}
	p.lanes[key] = cmp.Or(p.lanes[key], l)
	return p.lanes[key]
}

// SharesLines reports whether Gather can read from the other client's copy, too.
func (c *Client) SharesLines(other *Client) bool { return c.lane == other.lane }
