package admission

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/volumes/roster"
	"github.com/gravenio/graven/test/latewrites"
	"github.com/gravenio/graven/test/testseed"
	"github.com/gravenio/graven/volume/frontend/nbd"
)

func TestSharedDiskIsLinearizable(t *testing.T) {
	w := newWorld(t, true)
	l := latewrites.Load{
		Seed: testseed.New(t),
		Dial: func(client int) (net.Conn, error) {
			for {
				g := w.newest()
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				link, err := g.dial(ctx, fmt.Sprint(client))
				if cancel(); err == nil || g == w.newest() {
					return link, err
				}
			}
		},
		Evict: func(client int) error { return w.change(roster.Evict, fmt.Sprint(client)) },
		Admit: func(client int) error {
			time.Sleep(time.Millisecond) // other clients read meanwhile
			return w.change(roster.Admit, fmt.Sprint(client))
		},
		More: func(steps int) bool {
			if steps%40 == 39 {
				w.startGateway()
			}
			return steps < 1000
		},
	}
	if _, err := l.Run(); err != nil {
		t.Error(err)
	}
}

func TestOneClientAtATime(t *testing.T) {
	w := newWorld(t, false)
	a := w.connect("a")
	w.ok(errors.Join(a.Put(0, 1), a.Close()))
	w.awaitNoConnections()
	w.wantRefused("b", "client a has it")
	w.startGateway()
	w.wantRefused("b", "client a has it")
	w.connect("a").Disconnect()
	b := w.connect("b")
	w.ok(w.change(roster.Takeover, "a"))
	if err := b.Put(0, 2); !errors.Is(err, latewrites.ErrRefused) {
		t.Errorf("a write of an evicted client: %v", err)
	}
	b.Disconnect()
	w.wantRefused("b", "was evicted")
	w.want(w.connect("a"), 0, 1)
}

func TestFirstWriteEndsAMigration(t *testing.T) {
	w := newWorld(t, false)
	source := w.connect("a")
	w.ok(w.change(roster.Join, "b"))
	target := w.connect("b")
	w.ok(source.Put(0, 1))
	w.want(target, 0, 1)
	w.ok(errors.Join(source.Begin(0, 2|latewrites.Abandoned), target.Put(0, 3), w.newest().Settle(t.Context())))
	w.want(target, 0, 3)
	if err := source.Put(0, 4); !errors.Is(err, latewrites.ErrRefused) {
		t.Fatalf("a write of the source: %v", err)
	}
	source.Disconnect()
	w.await(func() bool { return w.roster.StateOf("a") == "" })
}

func TestFormerGatewayAdmitsNobody(t *testing.T) {
	w := newWorld(t, false)
	former := w.newest()
	w.connect("a")
	w.startGateway()
	w.ok(w.connect("a").Put(0, 1))
	if link, err := former.dial(t.Context(), "a"); err == nil {
		w.want(latewrites.Conn{Conn: link}, 0, 1)
	}
}

func TestLateLeaveReleasesNoNewConnection(t *testing.T) {
	w := newWorld(t, false)
	w.ok(w.connect("a").Close())
	w.awaitNoConnections()
	w.locked(func() { w.down = true })
	w.connect("a").Disconnect() // an admitted client needs no control plane
	w.await(func() bool { w.down = len(w.late) == 0; return !w.down })
	w.connect("a")
	w.locked(func() {
		if w.late[0](); w.roster.StateOf("a") != roster.Writer {
			t.Error("another client could now have the disk")
		}
	})
}

func TestTwoMachinesWithOneName(t *testing.T) {
	w := newWorld(t, false)
	for i := range contests + 1 {
		w.connect("a")
		if now, _ := w.newest().gate.Drained(t.Context()); now.Connections["a"].Contested != (i == contests) {
			t.Errorf("after %d displaced connections: %+v", i, now.Connections)
		}
	}
}

func TestClientThatStallsInAWriteDelaysNoOther(t *testing.T) {
	w := newWorld(t, true)
	head := binary.BigEndian.AppendUint32(append([]byte{0x25, 0x60, 0x95, 0x13, 0, 0, 0, 1}, make([]byte, 16)...), nbd.MaxPayload)
	_, err := w.connect("a").Write(append(head, make([]byte, nbd.MaxPayload-1)...))
	w.ok(err)
	b := w.connect("b")
	w.ok(errors.Join(b.SetDeadline(time.Now().Add(time.Minute)), b.Put(0, 1)))
}
