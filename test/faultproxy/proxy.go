package faultproxy

import (
	"errors"
	"io"
	"net"
	"sync"
	"testing"
	"time"
)

// Faults are the faults of one direction. The zero value forwards data unchanged.
type Faults struct {
	// Delay is the pause before each piece of data is forwarded.
	Delay time.Duration

	// Hold holds data back, as in a network partition. No data is lost: it is forwarded when
	// Hold is false again.
	Hold bool

	// CutAfter closes a connection after this many bytes; 0 for never.
	CutAfter int64

	// Flip inverts the lowest bit of the bytes at these offsets.
	Flip []int64
}

// Proxy forwards TCP connections to a server and injects faults.
type Proxy struct {
	ln net.Listener
	wg sync.WaitGroup

	mu      sync.Mutex
	change  *sync.Cond
	target  string
	to      Faults // from client to server
	from    Faults // from server to client
	refuse  bool
	links   map[*link]struct{}
	opened  int
	closed  bool
	stopped chan struct{}
}

// Start starts a proxy to a target (host:port). It runs until the test ends.
func Start(tb testing.TB, target string) *Proxy {
	tb.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		tb.Fatal(err)
	}
	p := &Proxy{ln: ln, target: target, links: map[*link]struct{}{}, stopped: make(chan struct{})}
	p.change = sync.NewCond(&p.mu)
	p.wg.Go(p.accept)
	tb.Cleanup(p.stop)
	return p
}

// Addr returns the address to dial instead of the target's.
func (p *Proxy) Addr() string { return p.ln.Addr().String() }

// Retarget forwards new connections to another target (host:port).
func (p *Proxy) Retarget(target string) { p.set(func() { p.target = target }) }

// ToServer sets the faults for data from clients to the server.
func (p *Proxy) ToServer(f Faults) { p.set(func() { p.to = f }) }

// ToClient sets the faults for data from the server to clients.
func (p *Proxy) ToClient(f Faults) { p.set(func() { p.from = f }) }

// Hold sets the fault Hold for both directions, without changing other faults.
func (p *Proxy) Hold(on bool) { p.set(func() { p.to.Hold, p.from.Hold = on, on }) }

// Refuse sets whether new connections are closed at once.
func (p *Proxy) Refuse(on bool) { p.set(func() { p.refuse = on }) }

// Cut closes all open connections.
func (p *Proxy) Cut() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for l := range p.links {
		l.close()
	}
}

// Opened returns how many connections have been made through the proxy.
func (p *Proxy) Opened() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.opened
}

func (p *Proxy) set(change func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	change()
	p.change.Broadcast()
}

func (p *Proxy) stop() {
	p.set(func() {
		p.closed = true
		close(p.stopped)
	})
	_ = p.ln.Close() // an error would change nothing here
	p.Cut()
	p.wg.Wait()
}

func (p *Proxy) accept() {
	for {
		client, err := p.ln.Accept()
		if err != nil {
			return
		}
		p.wg.Go(func() { p.connect(client) })
	}
}

// connect forwards a client's connection to the target until it is closed.
func (p *Proxy) connect(client net.Conn) {
	defer client.Close()
	p.mu.Lock()
	target, refuse := p.target, p.refuse || p.closed
	p.mu.Unlock()
	if refuse {
		return
	}
	server, err := net.Dial("tcp", target)
	if err != nil {
		return
	}
	defer server.Close()
	l := &link{p: p, client: client, server: server}
	if !p.add(l) {
		return
	}
	var both sync.WaitGroup
	both.Go(func() { l.pass(server, client, &p.to) })
	both.Go(func() { l.pass(client, server, &p.from) })
	both.Wait()
	p.mu.Lock()
	delete(p.links, l)
	p.mu.Unlock()
}

func (p *Proxy) add(l *link) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return false
	}
	p.links[l] = struct{}{}
	p.opened++
	return true
}

// link is one connection through the proxy.
type link struct {
	p              *Proxy
	client, server net.Conn
	cut            bool // guarded by p.mu
}

// close closes both connections. The caller holds p.mu.
func (l *link) close() {
	l.cut = true
	_ = l.client.Close() // an error would change nothing here
	_ = l.server.Close()
	l.p.change.Broadcast()
}

// pass forwards one direction until the link is cut or the source ends. If the source ends,
// pass closes the sending half of the destination.
func (l *link) pass(dst, src net.Conn, faults *Faults) {
	buf := make([]byte, 32<<10)
	for at := int64(0); ; {
		n, err := src.Read(buf)
		if n > 0 {
			if !l.forward(dst, buf[:n], at, faults) {
				return
			}
			at += int64(n)
		}
		if err != nil {
			l.finish(dst, err)
			return
		}
	}
}

func (l *link) finish(dst net.Conn, err error) {
	l.p.mu.Lock()
	defer l.p.mu.Unlock()
	half, ok := dst.(*net.TCPConn)
	if !errors.Is(err, io.EOF) || !ok || half.CloseWrite() != nil {
		l.close()
	}
}

// forward forwards the bytes at an offset of the stream, with its faults. It reports whether
// the connection is still open.
func (l *link) forward(dst net.Conn, b []byte, at int64, faults *Faults) bool {
	f, ok := l.faults(faults)
	if !ok {
		return false
	}
	for _, off := range f.Flip {
		if at <= off && off < at+int64(len(b)) {
			b[off-at] ^= 1
		}
	}
	cut := f.CutAfter > 0 && at+int64(len(b)) >= f.CutAfter
	if cut {
		b = b[:max(0, f.CutAfter-at)]
	}
	if _, err := dst.Write(b); err != nil || cut {
		l.p.mu.Lock()
		defer l.p.mu.Unlock()
		l.close()
		return false
	}
	return true
}

// faults waits for the delay and while data is held back. Then it returns the faults for the
// next bytes, and whether the connection is still open.
func (l *link) faults(which *Faults) (Faults, bool) {
	p := l.p
	p.mu.Lock()
	delay := which.Delay
	p.mu.Unlock()
	if delay > 0 {
		t := time.NewTimer(delay)
		defer t.Stop()
		select {
		case <-t.C:
		case <-p.stopped:
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for which.Hold && !p.closed && !l.cut {
		p.change.Wait()
	}
	return *which, !p.closed && !l.cut
}
