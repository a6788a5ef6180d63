package tcp

import (
	"context"
	"testing"
	"time"

	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/rdmaio/internal/rdmaiotest"
	"github.com/gravenio/graven/test/faultproxy"
)

// The contract of rdmaio holds with and without TLS, and with and without an inbox. MaxPending is
// small, so that requests have to wait for each other.
func TestContract(t *testing.T) {
	t.Parallel()
	for name, how := range map[string]struct {
		secure, inbox bool
		spin          time.Duration
	}{
		"plain": {}, "TLS": {secure: true}, "inbox": {inbox: true}, "TLS and inbox": {secure: true, inbox: true},
		"polling": {inbox: true, spin: 20 * time.Microsecond},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			rdmaiotest.Run(t, rdmaiotest.Provider{Transport: "tcp", Serve: func(tb testing.TB, host rdmaio.Host, deadAfter time.Duration) rdmaiotest.Link {
				far, near := quiet(), quiet()
				far.Spin, near.Spin = how.spin, how.spin
				if how.secure {
					far.TLS, near.TLS = certificates(tb)
				}
				far.BusyEvery, near.DeadAfter, near.MaxPending = 20*time.Millisecond, deadAfter, 3
				var inbox *rdmaio.Inbox
				if how.inbox {
					inbox = newInbox(tb)
				}
				proxy := faultproxy.Start(tb, serve(tb, host, far))
				return rdmaiotest.Link{
					Hold: proxy.Hold,
					Dial: func(ctx context.Context, h rdmaio.Hello, ev rdmaio.Events) (rdmaio.Session, rdmaio.Welcome, error) {
						ev.Inbox = inbox
						return Dial(ctx, proxy.Addr(), h, ev, near)
					},
				}
			}})
		})
	}
}

// newInbox returns an inbox for which a caller receives whenever it may.
func newInbox(tb testing.TB) *rdmaio.Inbox {
	tb.Helper()
	inbox, err := rdmaio.NewInbox()
	if err != nil {
		tb.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for ctx.Err() == nil {
			if !inbox.Wait(ctx, never{}, true) {
				inbox.Left()
				time.Sleep(50 * time.Microsecond)
			}
		}
	}()
	tb.Cleanup(func() {
		stop()
		<-ended
		inbox.Close()
	})
	return inbox
}

type never struct{}

func (never) Over() bool { return false }
