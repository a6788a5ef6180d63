package admission

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/volumes/roster"
	"github.com/gravenio/graven/test/latewrites"
	"github.com/gravenio/graven/volume/frontend/gatewayconn"
)

// guest connects as a client that may reconnect.
func (w *world) guest(client string) latewrites.Conn {
	w.t.Helper()
	conn, err := gatewayconn.Dial(w.t.Context(), "tcp", w.newest().address, "", nil,
		gatewayconn.Hello{Secret: "secret", Client: client})
	w.ok(err)
	c, err := latewrites.Open(conn, "v1")
	w.ok(err)
	w.t.Cleanup(func() { _ = c.Close() })
	return c
}

// settled returns the roster when the gateway has no connections, and has recorded all disconnects.
func (w *world) settled() (r roster.Roster) {
	w.awaitNoConnections()
	for g := w.newest().gate; ; {
		name, _, _, changed := g.nextLeave()
		if name == "" {
			w.locked(func() { r = w.roster })
			return r
		}
		<-changed
	}
}

func TestWhatADisconnectProves(t *testing.T) {
	t.Parallel()
	const free, kept, dormant = "[] []", "[{a writer}] []", "[] [a]"
	for story, want := range map[string]string{ // of the machine a, whose guest has connected
		"stop":                          free,
		"read":                          kept,
		"read, read":                    kept,
		"write":                         dormant,
		"write, read":                   dormant,
		"cut, read":                     dormant,
		"failover, read":                dormant,
		"read, failover, read":          dormant,
		"cut, write":                    free,
		"failover, write":               free,
		"read, write":                   free,
		"failover, read, write":         free,
		"cut, read, failover, read":     dormant,
		"stop, read, write, read, read": free,
	} {
		t.Run(story, func(t *testing.T) {
			w := newWorld(t, false)
			guest := w.guest("a")
			w.ok(guest.Put(0, 1))
			for step := range strings.SplitSeq(story, ", ") {
				switch step {
				case "stop":
					guest.Disconnect()
				case "cut":
					w.ok(guest.Close())
				case "failover":
					w.startGateway()
				case "read":
					w.guest("a").Disconnect()
				case "write":
					c := w.guest("a")
					w.ok(c.Put(0, 2))
					c.Disconnect()
				}
				w.settled()
			}
			if r := w.settled(); fmt.Sprint(r.Clients, r.Dormant) != want {
				t.Errorf("%+v, want %s", r, want)
			}
		})
	}
}

func TestDormantClientReturnsUntilAnotherWrites(t *testing.T) {
	w := newWorld(t, false)
	fallDormant := func() {
		w.ok(w.guest("a").Close())
		w.awaitNoConnections()
		w.guest("a").Disconnect()
		w.settled()
	}
	fallDormant()
	w.guest("b").Disconnect()
	w.settled()
	a := w.guest("a")
	w.ok(errors.Join(a.Put(0, 1), a.Close()))
	w.awaitNoConnections()

	fallDormant()
	b := w.guest("b")
	w.ok(b.Put(0, 2))
	b.Disconnect()
	w.settled()
	if err := w.guest("a").Put(0, 3); !errors.Is(err, latewrites.ErrRefused) {
		t.Errorf("a write of the former guest: %v", err)
	}
}

func TestFencedGuestGivesUpItsWrite(t *testing.T) {
	w := newWorld(t, true)
	w.ok(errors.Join(w.guest("a").Close(), w.change(roster.Evict, "a"), w.guest("b").Put(0, 2)))
	w.wantRefused("a", "was evicted") // a client that does not reconnect is told why
	a := w.guest("a")
	w.ok(w.change(roster.Admit, "a"))
	if err := a.Put(0, 1); !errors.Is(err, latewrites.ErrRefused) {
		t.Errorf("the repeated write: %v", err)
	}
	w.want(w.connect("b"), 0, 2)
}
