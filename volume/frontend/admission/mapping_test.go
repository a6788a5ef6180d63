package admission

import (
	"context"
	"errors"
	"log/slog"
	"testing"

	"github.com/gravenio/graven/internal/volumes/roster"
	"github.com/gravenio/graven/test/latewrites"
	"github.com/gravenio/graven/volume/frontend/gatewayconn"
	"github.com/gravenio/graven/volume/frontend/nbdproxy"
)

// remap gives client a another mapping in the control plane, of which no gateway hears yet.
func (w *world) remap(id string) (r roster.Roster) {
	w.t.Helper()
	var err error
	w.locked(func() {
		if w.roster.MappingOf("a").ID != "" {
			w.roster, _ = w.roster.Apply(roster.Release, "a")
		}
		w.roster, err = w.roster.Map(roster.Mapping{Client: "a", ID: id, Host: "nqn.a"})
		r = w.roster
	})
	w.ok(err)
	return r
}

// name connects as an agent that does not know the mapping's client.
func (g *gateway) name(id string) (*nbdproxy.Upstream, error) {
	ctx := g.t.Context()
	conn, err := gatewayconn.Dial(ctx, "tcp", g.address, "", nil, gatewayconn.Hello{Secret: "secret", Client: id})
	g.ok(err)
	u, err := nbdproxy.Greet(ctx, conn)
	g.ok(err)
	g.t.Cleanup(u.End)
	return u, u.UseMapping(ctx, "v1", id)
}

func (w *world) open(u *nbdproxy.Upstream) (latewrites.Conn, error) {
	disk, err := u.Open(w.t.Context(), "v1", slog.New(slog.DiscardHandler))
	if err == nil {
		w.t.Cleanup(disk.Close)
	}
	return latewrites.Conn{Conn: u.Conn}, err
}

func (w *world) path(id string) latewrites.Conn {
	w.t.Helper()
	u, err := w.newest().name(id)
	w.ok(err)
	c, err := w.open(u)
	w.ok(err)
	return c
}

func (w *world) wantNoLeave() {
	w.t.Helper()
	if name, _, _, _ := w.newest().gate.nextLeave(); name != "" {
		w.t.Errorf("client %s is about to leave", name)
	}
}

// The gate never sees the roster between the two mappings, so the client stays a writer.
func TestMappingEndsWhileItsClientStays(t *testing.T) {
	w := newWorld(t, false)
	w.remap("first")
	first := w.path("first")
	w.ok(first.Put(0, 1))
	late, err := w.newest().name("first")
	w.ok(err)

	w.newest().gate.Obey(w.remap("second"))
	if err := first.Put(0, 2); !errors.Is(err, latewrites.ErrRefused) {
		t.Errorf("a write of an ended mapping: %v", err)
	}
	if _, err := w.open(late); err == nil {
		t.Error("a handshake of an ended mapping has succeeded")
	}
	if _, err := w.newest().name("first"); !errors.Is(err, nbdproxy.ErrUnmapped) {
		t.Errorf("an ended mapping is named: %v", err)
	}
	w.want(w.path("second"), 0, 1)
}

func TestMappedClientHasNoPlainConnection(t *testing.T) {
	w := newWorld(t, false)
	plain := w.connect("a")
	w.newest().gate.Obey(w.remap("m"))
	if err := plain.Put(0, 1); !errors.Is(err, latewrites.ErrRefused) {
		t.Errorf("a write by NBD: %v", err)
	}
	w.wantRefused("a", "graven volume unmap")
}

func TestMappingOutlastsDisconnects(t *testing.T) {
	w := newWorld(t, false)
	plain := w.connect("a")
	w.locked(func() { w.down = true })
	plain.Disconnect()
	w.await(func() bool { return len(w.late) > 0 })
	w.newest().gate.Obey(w.remap("m"))
	w.wantNoLeave()

	c := w.path("m")
	w.ok(c.Put(0, 1))
	c.Disconnect()
	w.awaitNoConnections()
	w.wantNoLeave()
}

func TestMappingIsNotRefusedInDoubt(t *testing.T) {
	w := newWorld(t, false)
	former := w.newest()
	w.locked(func() { w.down = true })
	w.remap("m")
	if _, err := former.name("m"); err == nil || errors.Is(err, nbdproxy.ErrUnmapped) {
		t.Errorf("an unknown mapping, without the control plane: %v", err)
	}
	w.locked(func() { w.down = false })
	w.ok(w.path("m").Put(0, 1))

	w.startGateway()
	if _, err := former.name("m"); err == nil || errors.Is(err, nbdproxy.ErrUnmapped) {
		t.Errorf("a mapping at a fenced gateway: %v", err)
	}
}

func TestUnconfirmedMappingWaits(t *testing.T) {
	w := newWorld(t, false)
	confirmed := w.remap("m")
	gate, doubted := w.newest().gate, confirmed.DoubtMappings()
	gate.Obey(doubted)
	impatient, cancel := context.WithCancel(t.Context())
	cancel()
	if m, err := gate.awaitMapping(impatient, "m"); err == nil {
		t.Errorf("an unconfirmed mapping gives %+v", m)
	}

	repeated, err := doubted.Map(confirmed.MappingOf("a"))
	w.ok(err)
	go gate.Obey(repeated)
	w.ok(w.path("m").Put(0, 1))
}
