package admission

import (
	"context"
	"encoding/binary"
	"errors"
	"log/slog"
	"maps"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/gravenio/graven/internal/volumes/roster"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/test/latewrites"
	"github.com/gravenio/graven/volume/frontend/gatewayconn"
	"github.com/gravenio/graven/volume/frontend/nbd"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var errFenced = errors.New("fenced")

// world has a control plane, and gateways on one log. A former gateway runs on, and hears nothing.
type world struct {
	t *testing.T

	mu       sync.Mutex
	roster   roster.Roster
	down     bool     // the control plane
	late     []func() // proposals that it has not answered
	gateways []*gateway
}

// gateway is a volume whose abandoned writes stay in its log for a while.
type gateway struct {
	Volume // for the methods that no test reaches
	*world
	gate    *Gate
	address string
	blocks  map[uint64]uint64
	pending [][2]uint64
	reads   int
}

func newWorld(t *testing.T, shared bool) *world {
	t.Parallel()
	w := &world{t: t, roster: roster.Roster{Shared: shared}}
	w.startGateway()
	return w
}

func (w *world) ok(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

func (w *world) newest() (g *gateway) {
	w.locked(func() { g = w.gateways[len(w.gateways)-1] })
	return g
}

func (w *world) startGateway() {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	w.ok(err)
	g := &gateway{world: w, address: ln.Addr().String(), blocks: map[uint64]uint64{}}
	w.locked(func() {
		if n := len(w.gateways); n > 0 {
			g.blocks = maps.Clone(w.gateways[n-1].blocks)
		}
		g.gate, w.gateways = New(g, w.roster, g.propose), append(w.gateways, g)
	})
	o := nbd.Options{Name: "v1", Logger: slog.New(slog.DiscardHandler), Code: func(err error) (nbd.Code, bool) { return nbd.ErrIO, errors.Is(err, errFenced) }}
	w.t.Cleanup(wait.Background(w.t.Context(), func(ctx context.Context) { _ = g.gate.Serve(ctx, o, "secret", Entrance{Listener: ln}) }))
}

// change does what an operator's request does.
func (w *world) change(action roster.Action, client string) (err error) {
	var r roster.Roster
	w.locked(func() {
		w.roster, err = w.roster.Apply(action, client)
		r = w.roster
	})
	g := w.newest().gate
	g.Obey(r)
	_, _ = g.Drained(w.t.Context()) // a newer gateway begins with this roster
	return err
}

func (g *gateway) propose(ctx context.Context, known int64, action roster.Action, client string) (now roster.Roster, _ error) {
	apply := func() {
		if g.roster.Number == known && action != "" {
			g.roster, _ = g.roster.Apply(action, client)
		}
	}
	down := false
	g.locked(func() {
		if down = g.down; down {
			g.late = append(g.late, apply)
		} else {
			apply()
		}
		now = g.roster
	})
	if down {
		return now, errors.New("no answer")
	}
	return now, ctx.Err()
}

func (g *gateway) dial(ctx context.Context, client string) (*nbd.Link, error) {
	conn, err := gatewayconn.Dial(ctx, "tcp", g.address, "", nil, gatewayconn.Hello{Secret: "secret", Client: client})
	if err != nil {
		return nil, err
	}
	return nbd.NewLink(ctx, conn, "v1")
}

func (w *world) connect(client string) latewrites.Conn {
	w.t.Helper()
	link, err := w.newest().dial(w.t.Context(), client)
	w.ok(err)
	w.t.Cleanup(func() { _ = link.Close() })
	return latewrites.Conn{Conn: link}
}

func (w *world) wantRefused(client, text string) {
	w.t.Helper()
	if _, err := w.newest().dial(w.t.Context(), client); !errors.Is(err, nbd.ErrRefused) || !strings.Contains(err.Error(), text) {
		w.t.Errorf("client %s: %v, want a refusal with %q", client, err, text)
	}
}

func (w *world) want(c latewrites.Conn, at int, want uint64) {
	w.t.Helper()
	if got, err := c.Get(at); got != want || err != nil {
		w.t.Errorf("block %d has %#x, want %#x: %v", at, got, want, err)
	}
}

func (w *world) await(done func() bool) {
	for ok := false; !ok; w.locked(func() { ok = done() }) {
		time.Sleep(time.Millisecond)
	}
}

func (w *world) awaitNoConnections() {
	w.t.Helper()
	for {
		now, err := w.newest().gate.Drained(w.t.Context())
		if w.ok(err); len(now.Connections) == 0 {
			return
		}
		<-now.Changed
	}
}

func (g *gateway) inLog(ctx context.Context, f func()) (err error) {
	g.locked(func() {
		if err = ctx.Err(); g != g.gateways[len(g.gateways)-1] {
			err = errFenced
		}
		if err == nil {
			f()
		}
	})
	return err
}

func (g *gateway) commit() {
	for _, p := range g.pending {
		g.blocks[p[0]] = p[1]
	}
	g.pending, g.reads = nil, 0
}

func (*gateway) Size() uint64                        { return 1 << 20 }
func (g *gateway) Confirm(ctx context.Context) error { return g.inLog(ctx, func() {}) }

func (g *gateway) Settle(ctx context.Context) (err error) {
	busy := false
	if g.locked(func() { busy = len(g.pending) > 0 }); busy {
		return g.inLog(ctx, g.commit)
	}
	return nil
}

func (g *gateway) Write(ctx context.Context, p []byte, off uint64) error {
	if t := g.Start(ctx, p, off); t != nil {
		return t.Wait()
	}
	return g.inLog(ctx, func() { g.blocks[off] = binary.BigEndian.Uint64(p) })
}

type ticket <-chan struct{}

func (ticket) Ended() bool   { return false }
func (t ticket) Wait() error { <-t; return context.Canceled }

func (g *gateway) Start(ctx context.Context, p []byte, off uint64) nbd.Ticket {
	value := binary.BigEndian.Uint64(p)
	if value&latewrites.Abandoned == 0 || g.inLog(ctx, func() { g.pending = append(g.pending, [2]uint64{off, value}) }) != nil {
		return nil
	}
	return ticket(ctx.Done())
}

func (g *gateway) ReadNow(ctx context.Context, p []byte, off uint64) bool {
	return g.Read(ctx, p, off) == nil
}

func (g *gateway) Read(ctx context.Context, p []byte, off uint64) error {
	_ = g.inLog(ctx, func() {
		if g.reads++; g.reads > 30 {
			g.commit()
		}
	})
	g.locked(func() { binary.BigEndian.PutUint64(p, g.blocks[off]) })
	return nil
}
