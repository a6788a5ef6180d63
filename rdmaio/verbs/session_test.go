package verbs

import (
	"context"
	"crypto/tls"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/rdmaio/card"
	"github.com/gravenio/graven/rdmaio/tcp"
	"github.com/gravenio/graven/test/softcard"
)

// Posts beside a fence arrive after it, whether the fence then opens a lane or not.
func TestPostsBesideFence(t *testing.T) {
	t.Parallel()
	for want, faults := range map[string]softcard.Faults{"verbs": {}, "tcp": {Register: card.ErrMemoryLimit}} {
		b := newBed(t, Options{})
		b.fabric.Set(faults)
		s, r := b.dial(1)
		fences, release := b.replica.Block("Fence")
		fenced := make(chan error, 1)
		go func() {
			_, err := s.Fence(t.Context())
			fenced <- err
		}()
		<-fences
		for range 10 {
			b.must(s.Post(b.mirror.Add(1000)))
		}
		release()
		b.must(<-fenced)
		r.Durable(b.mirror.Tail())
		b.replica.Holds(b.mirror.Ring, b.mirror.Tail())
		if route := s.Route(); route.Transport != want {
			t.Errorf("%+v, want %s", route, want)
		}
	}
}

// Posts must not overtake a request of which nobody knows whether it will still take effect. So a
// cancelled request ends the session, and one that had to wait for posts does not.
func TestCancelledRequests(t *testing.T) {
	t.Parallel()
	b := newBed(t, Options{})
	s, r := b.dial(1)
	_, err := s.Fence(t.Context())
	b.must(err)
	ask := func(reached <-chan struct{}) error {
		ctx, cancel := context.WithCancel(t.Context())
		answer := make(chan error, 1)
		go func() { answer <- s.Align(ctx, 0) }()
		<-reached
		cancel()
		return <-answer
	}
	writes, release := b.replica.Block("Write")
	b.must(s.Post(b.mirror.Add(1000)))
	if err := ask(writes); !errors.Is(err, context.Canceled) {
		t.Errorf("Align behind a post: %v, want %v", err, context.Canceled)
	}
	release()
	b.append(s, r, 1000)
	aligns, release := b.replica.Block("Align")
	defer release()
	if err := ask(aligns); !errors.Is(err, context.Canceled) {
		t.Errorf("Align: %v, want %v", err, context.Canceled)
	}
	if err := r.End(); !errors.Is(err, rdmaio.ErrLost) || !strings.Contains(err.Error(), "outcome is unknown") {
		t.Errorf("the session ended with %v, want %v", err, rdmaio.ErrLost)
	}
}

// A card that can't be used is looked for again after a minute, not with each session.
func TestCardIsLookedForAgain(t *testing.T) {
	t.Parallel()
	b := newBed(t, Options{})
	now := time.Now()
	b.dialer.now = func() time.Time { return now }
	b.fabric.Set(softcard.Faults{Open: card.ErrNoCard})
	for epoch, want := range []string{"tcp", "tcp", "verbs"} {
		s, _ := b.dial(uint64(epoch) + 1)
		_, err := s.Fence(t.Context())
		b.must(err)
		if route := s.Route(); route.Transport != want {
			t.Errorf("session %d: %+v, want %s", epoch, route, want)
		}
		b.fabric.Set(softcard.Faults{})
		now = now.Add(cardBackoff * time.Duration(epoch))
	}
}

// RDMA is not encrypted, so a session with TLS takes a lane only if its user has asked for that.
func TestTLSGetsALaneOnlyByChoice(t *testing.T) {
	t.Parallel()
	key, err := tcp.NewKey()
	if err != nil {
		t.Fatal(err)
	}
	for mode, want := range map[Mode]string{"": "tcp", Auto: "tcp", Verbs: "verbs", Any: "verbs"} {
		near := &tls.Config{InsecureSkipVerify: true} //nolint:gosec // the listener is the test's own
		b := newBed(t, Options{Mode: mode, TCP: tcp.Options{TLS: near}})
		far := &tls.Config{Certificates: []tls.Certificate{key.Certificate()}}
		b.address = serveWith(t, far, "127.0.0.1", b.replica, HostOptions{Cards: b.fabric.Open})
		t.Run(string(mode), func(t *testing.T) {
			b.T = t
			s, _ := b.dial(1)
			_, err := s.Fence(t.Context())
			if route := s.Route(); err != nil || route.Transport != want || (route.Why != nil) != (want == "tcp") {
				t.Errorf("%+v, want %s; error: %v", route, want, err)
			}
		})
	}
}
