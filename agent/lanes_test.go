package agent

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/rdmaio/card"
	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/replog/control"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/softcard"
)

// by returns how a writer of these tests reaches daemons by the same cards.
func by(cards *softcard.Fabric, mode verbs.Mode) replog.Options {
	return replog.Options{Dial: verbs.NewDialer(verbs.Options{Cards: cards.Open, Mode: mode}).Dial, ReplaceAfter: -1}
}

// A log is written by RDMA where the daemon has a card, and by TCP, with the reason,
// where it has none. The control plane is told which daemon can what, and several
// daemons share a card.
func TestWriteByRDMA(t *testing.T) {
	t.Parallel()
	f := newFleet(t)
	cards := softcard.New(t, 1)
	bare := f.name + "bare"
	for _, id := range []string{"a", "b", "bare"} {
		o := f.options(id)
		o.Media, o.cards = MediaVolatile, cards.Open
		want, addr := []openapi.Transport{openapi.TransportTCP, openapi.TransportVerbs}, "127.0.0.1"
		if o.ID == bare {
			want, addr = want[:1], ""
			o.cards = func(at netip.Addr) (card.Card, error) { return nil, fmt.Errorf("%w %s", card.ErrNoCard, at) }
		}
		f.run(o)
		if d := f.daemon(o.ID); !slices.Equal(d.Transports, want) || d.RNICAddr != addr || d.RNICPort != 0 {
			t.Errorf("%s is registered with transports %v, card %q, port %d; want %v, %q", id, d.Transports, d.RNICAddr, d.RNICPort, want, addr)
		}
	}
	w := f.client(f.createLogOn("l", 3, openapi.MediaVolatile), by(cards, verbs.Auto))
	for range 20 {
		if _, err := w.Append(t.Context(), format.Record{Payload: make([]byte, 1000)}); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Settle(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, r := range w.Routes() {
		a := f.agents[r.Daemon]
		bytes, lanes, refused := metric(a, "lane_bytes_total"), metric(a, "lanes"), metric(a, "refused_lanes_total")
		if r.Daemon == bare {
			if r.Transport != "tcp" || !errors.Is(r.Why, rdmaio.ErrLane) || !strings.Contains(r.Why.Error(), card.ErrNoCard.Error()) || bytes+lanes != 0 || refused != 1 {
				t.Errorf("without a card: %+v, %v bytes by %v lanes, %v refused", r, bytes, lanes, refused)
			}
			continue
		}
		if posts, flushes := metric(a, "lane_posts_total"), metric(a, "lane_flushes_total"); flushes < 1 || flushes > posts {
			t.Errorf("%s: %v posts, %v flushes", r.Daemon, posts, flushes)
		}
		if r.Transport != "verbs" || r.Card == "" || r.Why != nil || bytes != 20*1088 || lanes != 1 || refused != 0 {
			t.Errorf("%s: %+v, %v bytes by %v lanes, %v refused", r.Daemon, r, bytes, lanes, refused)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	for id, a := range f.agents {
		await.Until(t, "the lane of "+id+" is closed", func() bool { return metric(a, "lanes") == 0 })
	}
}

// A pool on a disk is written by TCP, whatever cards there are, and a writer that
// insists on RDMA is told why.
func TestDisksAreWrittenByTCP(t *testing.T) {
	t.Parallel()
	f := newFleet(t)
	cards := softcard.New(t, 1)
	o := f.options("d")
	o.cards = cards.Open
	f.run(o)
	if d := f.daemon(o.ID); !slices.Equal(d.Transports, []openapi.Transport{openapi.TransportTCP}) {
		t.Errorf("registered with transports %v", d.Transports)
	}
	log := f.createLog("l", 1)
	w := f.client(log, by(cards, verbs.Auto))
	if r := w.Routes()[0]; r.Transport != "tcp" || r.Why == nil || !strings.Contains(r.Why.Error(), "medium file") {
		t.Errorf("%+v", r)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	_, err := replog.Open(t.Context(), control.New(f.api, "client", longTTL), replog.OpenRequest{Log: log.LogID}, by(cards, verbs.Verbs))
	if !errors.Is(err, rdmaio.ErrLane) || !strings.Contains(err.Error(), "medium file") {
		t.Errorf("by RDMA alone: %v", err)
	}
}

// A network that carries TCP and not RDMA shows with the first record: whoever insists
// on RDMA gets that reason, and all others are written by TCP.
func TestBlockedNetwork(t *testing.T) {
	t.Parallel()
	f := newFleet(t)
	cards := softcard.New(t, 1)
	o := f.options("d")
	o.Media, o.cards = MediaVolatile, cards.Open
	f.run(o)
	log := f.createLogOn("l", 1, openapi.MediaVolatile)
	cards.Set(softcard.Faults{Cut: true})
	w := f.client(log, by(cards, verbs.Verbs))
	_, err := w.Append(t.Context(), format.Record{Payload: []byte("a")})
	if !errors.Is(err, rdmaio.ErrLane) || !strings.Contains(err.Error(), "4791") {
		t.Errorf("by RDMA alone: %v", err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	w = f.client(log, by(cards, verbs.Auto))
	if _, err := w.Append(t.Context(), format.Record{Payload: []byte("b")}); err != nil {
		t.Fatal(err)
	}
	if r := w.Routes()[0]; r.Transport != "tcp" || !strings.Contains(fmt.Sprint(r.Why), "4791") {
		t.Errorf("%+v", r)
	}
}
