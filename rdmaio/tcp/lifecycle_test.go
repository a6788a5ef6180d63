package tcp

import (
	"context"
	"errors"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/rdmaio/internal/rdmaiotest"
	"github.com/gravenio/graven/test/faultproxy"
	"github.com/gravenio/graven/test/testport"
)

// tardyConn still reads the bytes that it writes for a while after it was closed.
type tardyConn struct {
	net.Conn
	closed  chan struct{}
	once    sync.Once
	entered chan struct{}
	inside  atomic.Int32
}

func (c *tardyConn) Write([]byte) (int, error) {
	c.inside.Add(1)
	defer c.inside.Add(-1)
	close(c.entered)
	<-c.closed
	for began := time.Now(); time.Since(began) < 20*time.Millisecond; {
		runtime.Gosched()
	}
	return 0, net.ErrClosed
}

func (c *tardyConn) Close() error {
	c.once.Do(func() { close(c.closed) })
	return c.Conn.Close()
}

func TestCloseWaitsForTheSender(t *testing.T) {
	t.Parallel()
	near, far := net.Pipe()
	defer far.Close()
	conn := &tardyConn{Conn: near, closed: make(chan struct{}), entered: make(chan struct{})}
	h := someHello()
	c := begin(conn, newReader(conn, server), &h, rdmaio.Events{}, quiet().withDefaults())
	lsn, segs := rdmaiotest.NewMirror(t, ringSize).Add(100_000) // too much for the sender's own buffer
	if err := c.Post(lsn, segs); err != nil {
		t.Fatal(err)
	}
	<-conn.entered
	if err := c.Close(); err != nil {
		t.Fatal(err)
	}
	if conn.inside.Load() != 0 {
		t.Error("Close returned while the sender still had segments in its hands")
	}
}

// What the socket does not take at once waits in a few large frames, limited by the ring's
// capacity, and arrives when the peer reads again.
func TestASlowPeer(t *testing.T) {
	t.Parallel()
	host := rdmaiotest.NewReplica(t, ringSize)
	proxy := faultproxy.Start(t, serve(t, host, quiet()))
	patient := quiet()
	patient.DeadAfter = time.Hour // the peer is silent for as long as it takes to fill the ring
	p := dial(t, proxy.Addr(), someHello(), patient)
	proxy.Hold(true)
	l := rdmaiotest.NewMirror(t, ringSize)
	for l.Tail() < ringSize-64 {
		lsn, segs := l.Add(1000)
		if err := p.Post(lsn, segs); err != nil {
			t.Fatal(err)
		}
		if l.Tail()+1088 > ringSize {
			break
		}
	}
	p.out.mu.Lock()
	frames, waiting := len(p.out.queue), p.out.waiting
	p.out.mu.Unlock()
	if waiting == 0 || frames > ringSize/maxBatch+2 {
		t.Errorf("%d bytes wait in %d frames", waiting, frames)
	}
	proxy.Hold(false)
	p.Durable(l.Tail())
	host.Holds(l.Ring, l.Tail())
	proxy.Hold(true)
	for err := error(nil); !errors.Is(err, rdmaio.ErrRange); {
		if err = p.Post(l.Tail(), [][]byte{l.Ring[:maxBatch/2]}); err != nil && !errors.Is(err, rdmaio.ErrRange) {
			t.Fatal(err)
		}
	}
	proxy.Hold(false)
	if err := p.End(); !errors.Is(err, rdmaio.ErrRange) {
		t.Errorf("more was posted than fits, and the session ended with %v", err)
	}
}

func TestAListenerThatEndsClosesItsSessions(t *testing.T) {
	t.Parallel()
	ln := testport.Listen(t, testport.Reserve(t))
	host := rdmaiotest.NewReplica(t, ringSize)
	l, err := NewListener(ln, host, quiet())
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- l.Run(ctx) }()
	p := dial(t, l.Addr().String(), someHello(), quiet())
	cancel()
	if err := <-ended; err != nil {
		t.Errorf("Run: %v", err)
	}
	if host.Closed() != 1 {
		t.Errorf("when Run returned, the target had been closed %d times", host.Closed())
	}
	if err := p.End(); !errors.Is(err, rdmaio.ErrLost) {
		t.Errorf("the session ended with %v", err)
	}
	if _, _, err := Dial(t.Context(), l.Addr().String(), someHello(), rdmaio.Events{}, quiet()); !errors.Is(err, rdmaio.ErrLost) {
		t.Errorf("Dial to nobody: %v", err)
	}
}
