package nvmetarget

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/netip"
	"sync"

	"github.com/google/uuid"
	"golang.org/x/time/rate"

	"github.com/gravenio/graven/internal/network/nvmewire"
	"github.com/gravenio/graven/internal/volumes/roster"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/volume/frontend/nbdproxy"
)

// Mapping gives a host a volume. Only its size and its portals ever change.
type Mapping struct {
	Name
	Host string        // its NQN
	Key  *nvmewire.Key // nil if the host need not authenticate

	Since     int64 // as in a [roster.Mapping]
	BlockSize int
	Size      uint64           // a change tells the controllers to ask the gateway
	Portals   []netip.AddrPort // of the agents that discovery names
}

// Mappings are what a target offers.
type Mappings interface {
	// AreKnown reports whether this agent has heard of the mappings, and counts among their possible portals.
	AreKnown() bool
	// AreCurrent reports whether the control plane answers this agent. OfHost's channel also tells of this changing.
	AreCurrent() bool
	// OfHost returns a host's mappings, as far as this agent knows, and a channel that is closed after any change.
	OfHost(nqn string) (all []Mapping, changed <-chan struct{})
	// Dial connects to a volume's gateway for a mapping, which this agent may not know. It waits for the gateway until
	// ctx ends. It returns the volume's name as an export. An error may be nbdproxy.ErrUnmapped.
	Dial(ctx context.Context, n Name, address string) (_ *nbdproxy.Upstream, export string, _ error)
	// HasEnded reports whether the control plane confirms the end of a mapping. In doubt, it returns false.
	HasEnded(ctx context.Context, m *Mapping) bool
}

// Name identifies a mapping. It is a part of the subsystem's NQN, so that no path of a later mapping joins the device
// of an earlier one, whose queued writes may be of any age.
type Name struct{ Volume, ID uuid.UUID }

// NQN returns the name of the mapping's subsystem.
func (n Name) NQN() string { return roster.Subsystem(n.Volume.String(), n.ID.String()) }

func parseNQN(nqn string) (n Name, ok bool) {
	const nqnPrefix, idSize = roster.SubsystemPrefix, 36
	if len(nqn) != len(nqnPrefix)+2*idSize+1 {
		return n, false
	}
	n.Volume, _ = uuid.Parse(nqn[len(nqnPrefix):][:idSize]) // the comparison finds any error
	n.ID, _ = uuid.Parse(nqn[len(nqn)-idSize:])
	return n, n.NQN() == nqn
}

// Options configure a target.
type Options struct {
	Mappings Mappings
	Logger   *slog.Logger
	Counts   *Counts // may be nil
}

// Target is an agent's side of the hosts' paths.
type Target struct {
	Options
	timing
	census      nbdproxy.Census
	discoveries discoveries
	warnings    *rate.Limiter // anybody can cause them

	mu          sync.Mutex
	controllers map[uint16]*controller // by ID
}

// New starts nothing.
func New(o Options) *Target {
	t := &Target{
		Options: o, timing: usualTiming(), warnings: rate.NewLimiter(1, 20), controllers: map[uint16]*controller{},
	}
	if t.Counts == nil {
		t.Counts = &Counts{}
	}
	t.Counts.target.Store(t)
	return t
}

// Serve serves a listener until ctx ends. It then closes the listener and all connections.
func (t *Target) Serve(ctx context.Context, ln net.Listener) {
	wait.Accept(ctx, ln, func(conn net.Conn) {
		defer conn.Close()
		defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
		q := newQueue(t, conn)
		known, leave, err := t.census.Count(q.address)
		if err == nil {
			defer leave()
			err = q.serve(ctx, known)
		}
		if ctx.Err() != nil || errors.Is(err, io.EOF) || errors.Is(err, net.ErrClosed) {
			return
		}
		t.Counts.Failures.Add(1)
		q.warn("an NVMe connection has ended", "queue", q.connect.Queue, "why", err)
	})
}

// warn logs at a limited rate, and names the host.
func (q *queue) warn(text string, args ...any) {
	if q.warnings.Allow() {
		q.Logger.With("host", q.connect.Host, "address", q.address).Warn(text, args...)
	}
}

// register gives a controller its ID. The ID is random, because a host refuses two controllers of one subsystem with
// the same ID, and the agents don't know of each other's controllers. The census leaves most IDs free.
func (t *Target) register(c *controller) (unregister func()) {
	const maxID = 0xffef
	t.mu.Lock()
	defer t.mu.Unlock()
	for c.id == 0 || t.controllers[c.id] != nil {
		c.id = rand.N[uint16](maxID + 1)
	}
	t.controllers[c.id] = c
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		delete(t.controllers, c.id)
	}
}

func (t *Target) controller(id uint16) *controller {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.controllers[id]
}

// find returns a host's mapping, and a channel that is closed after any change.
func (t *Target) find(host string, n Name) (_ Mapping, ok bool, changed <-chan struct{}) {
	all, changed := t.Mappings.OfHost(host)
	for _, m := range all {
		if m.Name == n {
			return m, true, changed
		}
	}
	return Mapping{}, false, changed
}
