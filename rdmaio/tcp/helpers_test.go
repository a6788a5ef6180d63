package tcp

import (
	"context"
	"io"
	"log/slog"
	"net"
	"testing"

	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/rdmaio/internal/rdmaiotest"
)

// quiet returns options for tests: no log, and short times where they matter.
func quiet() Options {
	return Options{Logger: slog.New(slog.NewTextHandler(io.Discard, nil))}
}

// serve runs a listener until the test ends and returns its address.
func serve(tb testing.TB, host rdmaio.Host, opts Options) string {
	tb.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		tb.Fatal(err)
	}
	return run(tb, ln, host, opts).Addr().String()
}

func run(tb testing.TB, ln net.Listener, host rdmaio.Host, opts Options) *Listener {
	tb.Helper()
	l, err := NewListener(ln, host, opts)
	if err != nil {
		tb.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- l.Run(ctx) }()
	tb.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			tb.Errorf("listener: %v", err)
		}
	})
	return l
}

// peer is a session with its recorded callbacks.
type peer struct {
	*Conn
	*rdmaiotest.Recorder
	welcome rdmaio.Welcome
}

func dial(tb testing.TB, addr string, h rdmaio.Hello, opts Options) *peer {
	tb.Helper()
	p := &peer{Recorder: rdmaiotest.NewRecorder(tb)}
	var err error
	p.Conn, p.welcome, err = Dial(tb.Context(), addr, h, p.Events(), opts)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { _ = p.Close() })
	return p
}
