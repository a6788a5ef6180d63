package localuser

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"os/user"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

const (
	maxRefusals = 64              // connections at a time that are told the cause; further ones are just closed
	refusalTime = 5 * time.Second // for a peer to read the cause
)

var errClosed = errors.New("the client's socket is closed or on another machine, so its user is unknown")

// Guard says how a listener refuses other users.
type Guard struct {
	// Tell sends a peer the cause of its refusal. The guard sets a deadline, and closes the connection. Without Tell,
	// the peer learns no cause.
	Tell func(conn net.Conn, cause error)
	// Also is a further user who is admitted, or nil.
	Also *user.User
	// Advice says how else a user gets admitted than by the group.
	Advice string
	// Logger gets the refusals, at a limited rate; nil for none.
	Logger *slog.Logger

	warnSlow func() // nil without a logger
}

// Listener returns a listener whose Accept returns only the admitted connections of ln, unchanged.
func (g Guard) Listener(ln net.Listener) net.Listener {
	if g.Logger != nil {
		g.warnSlow = sync.OnceFunc(func() {
			g.Logger.Warn("new connections are slow, because their users are looked up in /proc/net; "+
				"allow AF_NETLINK in the service's unit, and load the module tcp_diag", "addr", ln.Addr())
		})
	}
	l := &listener{Listener: ln, guard: g, room: make(chan struct{}, maxRefusals), warnings: rate.NewLimiter(1, 20)}
	l.closed, l.close = context.WithCancel(context.Background())
	return l
}

// check returns why a connection is refused.
func (g Guard) check(conn net.Conn) error {
	here, there := addressOf(conn.LocalAddr()), addressOf(conn.RemoteAddr())
	if !there.IsValid() {
		return nil // no TCP
	}
	isLocal := here.Addr().IsLoopback() || there.Addr().IsLoopback() || here.Addr() == there.Addr()
	peer, ok := askKernel(there, here)
	if !ok && isLocal { // another peer may be at another address of this machine, which is not worth reading the tables
		peer = g.fromTables(there, here)
	}
	switch {
	case !peer.isOpen() && !isLocal:
		return nil
	// A peer may send a request and reset its connection, and another user may then connect from the same port.
	case !peer.isOpen() || !isConnected(conn):
		return errClosed
	}
	return g.checkUser(peer)
}

// fromTables warns if the tables have a socket that the kernel did not name.
func (g Guard) fromTables(at, peer netip.AddrPort) owner {
	o := readTables(at, peer)
	if o.isOpen() && g.warnSlow != nil {
		g.warnSlow()
	}
	return o
}

func (g Guard) checkUser(peer owner) error {
	uid, own, gid := fmt.Sprint(peer.uid), fmt.Sprint(os.Geteuid()), fmt.Sprint(os.Getegid())
	if uid == "0" || uid == own || (g.Also != nil && uid == g.Also.Uid) {
		return nil
	}
	member, unsure := isMember(peer, gid)
	if member {
		return nil
	}
	group, advice := gid, g.Advice
	if known, err := user.LookupGroupId(gid); err == nil {
		group = known.Name
	}
	if advice == "" {
		advice = "run the client as one of these, or set up TLS"
	}
	if unsure {
		advice = "only some of this user's processes have that group, so add the user to it with usermod -aG"
	}
	admitted := "root"
	if own != "0" {
		admitted += ", the user " + nameOf(own)
	}
	return fmt.Errorf("the user %s is refused: without authentication, only %s and the group %s may connect from "+
		"this machine; %s", nameOf(uid), admitted, group, advice)
}

func nameOf(uid string) string {
	if u, err := user.LookupId(uid); err == nil {
		return u.Username
	}
	return uid
}

// addressOf returns an IPv4 address as such, also if a socket of IPv6 has it.
func addressOf(a net.Addr) netip.AddrPort {
	tcp, _ := a.(*net.TCPAddr)
	at := tcp.AddrPort()
	return netip.AddrPortFrom(at.Addr().Unmap().WithZone(""), at.Port())
}

type listener struct {
	net.Listener
	guard    Guard
	room     chan struct{} // has an element for each refusal that is being told
	warnings *rate.Limiter

	closing  sync.Mutex // keeps a refusal from starting while Close waits
	closed   context.Context
	close    func()
	refusals sync.WaitGroup
}

// Accept implements [net.Listener].
func (l *listener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		cause := l.guard.check(conn)
		if cause == nil {
			return conn, nil
		}
		// Probes of a port close at once, and are no news.
		if l.guard.Logger != nil && !errors.Is(cause, errClosed) && l.warnings.Allow() {
			l.guard.Logger.Warn("a client was refused", "addr", l.Addr(), "why", cause)
		}
		l.refuse(conn, cause)
	}
}

func (l *listener) refuse(conn net.Conn, cause error) {
	l.closing.Lock()
	defer l.closing.Unlock()
	if l.guard.Tell == nil || l.closed.Err() != nil || len(l.room) == cap(l.room) {
		_ = conn.Close()
		return
	}
	l.room <- struct{}{}
	l.refusals.Go(func() {
		defer func() { <-l.room }()
		defer conn.Close()
		defer context.AfterFunc(l.closed, func() { _ = conn.Close() })()
		_ = conn.SetDeadline(time.Now().Add(refusalTime)) // if that fails, so does each read and write
		l.guard.Tell(conn, cause)
		// A close with unread bytes would reset the connection, and the peer might lose the cause.
		if tcp, ok := conn.(*net.TCPConn); ok && tcp.CloseWrite() == nil {
			_, _ = io.Copy(io.Discard, conn)
		}
	})
}

// Close implements [net.Listener]. It also ends the refused connections.
func (l *listener) Close() error {
	l.closing.Lock()
	defer l.closing.Unlock()
	l.close()
	l.refusals.Wait()
	return l.Listener.Close()
}
