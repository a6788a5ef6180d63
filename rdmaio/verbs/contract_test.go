package verbs

import (
	"context"
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"os"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/rdmaio/internal/rdmaiotest"
	"github.com/gravenio/graven/rdmaio/tcp"
	"github.com/gravenio/graven/test/faultproxy"
	"github.com/gravenio/graven/test/softcard"
	"github.com/gravenio/graven/test/testseed"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// The contract of rdmaio holds for posts that go by a lane, whenever completions come.
func TestContract(t *testing.T) {
	t.Parallel()
	rdmaiotest.Run(t, rdmaiotest.Provider{Transport: string(Verbs), Serve: func(tb testing.TB, host rdmaio.Host, deadAfter time.Duration) rdmaiotest.Link {
		fabric := softcard.New(tb, testseed.New(tb))
		proxy := faultproxy.Start(tb, serve(tb, "127.0.0.1", host, HostOptions{Cards: fabric.Open}))
		d := NewDialer(Options{Cards: fabric.Open, TCP: tcp.Options{DeadAfter: deadAfter}})
		return rdmaiotest.Link{
			Hold: func(on bool) { proxy.Hold(on); fabric.Hold(on) },
			Dial: func(ctx context.Context, h rdmaio.Hello, ev rdmaio.Events) (rdmaio.Session, rdmaio.Welcome, error) {
				return d.Dial(ctx, proxy.Addr(), h, ev)
			},
		}
	}})
}

// The same with a real card, whose address GRAVEN_TEST_CARD is, by verbs and by TCP.
func TestCardContract(t *testing.T) {
	at := os.Getenv("GRAVEN_TEST_CARD")
	if at == "" {
		t.Skip("GRAVEN_TEST_CARD does not name the address of an RDMA card")
	}
	for _, mode := range []Mode{Verbs, TCP} {
		t.Run(string(mode), func(t *testing.T) {
			rdmaiotest.Run(t, rdmaiotest.Provider{Transport: string(mode), Serve: func(tb testing.TB, host rdmaio.Host, deadAfter time.Duration) rdmaiotest.Link {
				address := serve(tb, at, host, HostOptions{revokeWithin: time.Minute}) // emulated CPUs are slow
				d := NewDialer(Options{Mode: mode, TCP: tcp.Options{DeadAfter: deadAfter}})
				return rdmaiotest.Link{Dial: func(ctx context.Context, h rdmaio.Hello, ev rdmaio.Events) (rdmaio.Session, rdmaio.Welcome, error) {
					return d.Dial(ctx, address, h, ev)
				}}
			}})
		})
	}
}

// serve runs a listener with lanes until the test ends, and returns its address.
func serve(tb testing.TB, at string, host rdmaio.Host, o HostOptions) string {
	tb.Helper()
	return serveWith(tb, nil, at, host, o)
}

func serveWith(tb testing.TB, secured *tls.Config, at string, host rdmaio.Host, o HostOptions) string {
	tb.Helper()
	ln, err := net.Listen("tcp", net.JoinHostPort(at, "0"))
	if err != nil {
		tb.Fatal(err)
	}
	o.Logger = slog.New(slog.NewTextHandler(io.Discard, nil))
	l, err := tcp.NewListener(ln, host, tcp.Options{
		TLS: secured, Lanes: NewHost(o), Logger: o.Logger, BusyEvery: 20 * time.Millisecond,
	})
	if err != nil {
		tb.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- l.Run(ctx) }()
	tb.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			tb.Errorf("the listener has failed: %v", err)
		}
	})
	return ln.Addr().String()
}
