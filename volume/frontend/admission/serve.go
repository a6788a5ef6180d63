package admission

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net"

	"golang.org/x/sync/semaphore"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/volume/frontend/gatewayconn"
	"github.com/gravenio/graven/volume/frontend/nbd"
)

// maxGreetings is how many peers of one entrance may have yet to prove that they are proxies.
const maxGreetings = 256

// Entrance is where proxies connect.
type Entrance struct {
	Listener    net.Listener
	Cert        *tls.Certificate // nil for no TLS
	Revocations *identity.TLS    // may be nil
}

// Serve serves the disk to the proxies that know the secret, until ctx ends. It closes the listeners.
func (g *Gate) Serve(ctx context.Context, o nbd.Options, secret string, entrances ...Entrance) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	l := &listener{Listener: entrances[0].Listener, conns: make(chan net.Conn), closed: ctx.Done(), close: cancel}
	jobs := []func(context.Context){g.recordLeaves}
	for _, e := range entrances {
		greetings := semaphore.NewWeighted(maxGreetings)
		jobs = append(jobs, func(ctx context.Context) {
			wait.Accept(ctx, e.Listener, func(raw net.Conn) {
				if g.withdrawn.Load() || !greetings.TryAcquire(1) {
					_ = raw.Close()
					return
				}
				defer greetings.Release(1)
				conn, hello, err := gatewayconn.Greet(raw, e.Cert, e.Revocations, secret)
				if err != nil || !l.offer(&proxied{Conn: conn, gate: g, hello: hello, o: &o}) {
					_ = conn.Close()
				}
			})
		})
	}
	defer wait.Background(ctx, jobs...)()
	return nbd.Serve(ctx, l, g.volume, o)
}

// listener has the greeted connections of all entrances.
type listener struct {
	net.Listener // only for its address
	conns        chan net.Conn
	closed       <-chan struct{}
	close        func()
}

func (l *listener) offer(conn net.Conn) bool {
	select {
	case l.conns <- conn:
		return true
	case <-l.closed:
		return false
	}
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error { l.close(); return nil }

// proxied has the methods by which package nbd recognizes a client on another machine.
type proxied struct {
	net.Conn
	gate  *Gate
	hello gatewayconn.Hello
	o     *nbd.Options

	mapping string // its ID, or ""
}

// UseMapping keeps the ID even if it fails, so that no later Enter is that of a plain client.
func (p *proxied) UseMapping(ctx context.Context, id string) (bool, error) {
	m, err := p.gate.findMapping(ctx, id)
	p.mapping, p.hello.Client = id, cmp.Or(m.Client, p.hello.Client)
	return m.ID != "", err
}

func (p *proxied) Transport() net.Conn { return p.Conn }

func (p *proxied) Enter(ctx context.Context, v nbd.Visitor) (nbd.Disk, func(inOrder bool), error) {
	s, err := p.gate.enter(ctx, p.hello.Client, p.hello.Address, p.mapping, v)
	if err != nil {
		p.o.Logger.Warn("an NBD client was refused", "client", p.hello.Client, "address", p.hello.Address, "why", err)
		return nil, nil, fmt.Errorf("volume %s: %w", p.o.Name, err)
	}
	return s, s.leave, nil
}
