package tcp

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/network/localuser"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/rdmaio"
)

const (
	maxRefusals = 16               // connections at a time that are told that there is no room; further ones are just closed
	lingering   = time.Second      // time for the client to read why its session has ended
	acceptPause = time.Second / 10 // after a temporary error of accept, such as too many open files
	acceptQuiet = time.Minute      // between two warnings of such errors
)

// Listener is the daemon's side: it serves a host's replicas to clients.
type Listener struct {
	ln   net.Listener
	host rdmaio.Host
	opts Options
	bufs sync.Pool // for answers to Read

	mu         sync.Mutex
	conns      map[net.Conn]struct{}
	handshakes int
	sessions   int
	refusals   int
	closed     bool
	wg         sync.WaitGroup
}

// NewListener returns a listener that owns ln: Run closes it. It accepts nothing before Run.
// Without TLS it refuses this machine's users, except root and the process's own user and group.
func NewListener(ln net.Listener, host rdmaio.Host, opts Options) (*Listener, error) {
	opts = opts.withDefaults()
	if err := opts.validate(); err != nil {
		return nil, err
	}
	if opts.TLS != nil {
		opts.TLS = ServerTLS(opts.TLS)
	} else {
		ln = localuser.Guard{Logger: opts.Logger, Tell: func(conn net.Conn, cause error) {
			sendError(conn, newReplies(conn, opts.speaks.lowest, opts.BusyEvery), refuse(rdmaio.ErrUser, "%s", cause))
		}}.Listener(ln)
	}
	l := &Listener{ln: ln, host: host, opts: opts, conns: map[net.Conn]struct{}{}}
	l.bufs.New = func() any { return new([maxBytes]byte) }
	return l, nil
}

// Addr returns the address that the listener listens on.
func (l *Listener) Addr() net.Addr { return l.ln.Addr() }

// Run accepts and serves connections until the context ends. Then it closes them all, and
// returns when the goroutines of every session have ended, which takes as long as the running
// calls of their targets. It may be called once. Its error is that of a listening socket that
// failed.
func (l *Listener) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(ctx, l.close)
	err := l.accept(ctx)
	cancel()
	l.close()
	stop()
	l.wg.Wait()
	return err
}

func (l *Listener) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	_ = l.ln.Close() // a second time changes nothing
	for conn := range l.conns {
		_ = conn.Close()
	}
}

func (l *Listener) accept(ctx context.Context) error {
	var warned time.Time
	unsaid := 0 // errors since then
	for {
		conn, err := l.ln.Accept()
		switch {
		case err == nil:
			l.admit(ctx, newSocket(conn, l.opts.Spin))
		case ctx.Err() != nil:
			return nil
		case errors.Is(err, net.ErrClosed):
			return fmt.Errorf("accept at %v: %w", l.ln.Addr(), err)
		default:
			if unsaid++; time.Since(warned) >= acceptQuiet {
				l.opts.Logger.Warn("accepting a connection failed, trying again", "addr", l.ln.Addr(), "times", unsaid, "err", err)
				warned, unsaid = time.Now(), 0
			}
			_ = wait.Sleep(ctx, acceptPause)
		}
	}
}

// admit starts a goroutine for a connection, or refuses the connection if there is no room.
func (l *Listener) admit(ctx context.Context, conn net.Conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	serve := l.serve
	switch {
	case l.closed:
		_ = conn.Close()
		return
	case l.handshakes < l.opts.MaxHandshakes:
		l.handshakes++
	case l.refusals < maxRefusals:
		l.refusals++
		serve = l.turnAway
	default:
		_ = conn.Close()
		return
	}
	l.conns[conn] = struct{}{}
	l.wg.Go(func() {
		serve(ctx, conn)
		l.mu.Lock()
		delete(l.conns, conn)
		l.mu.Unlock()
		_ = conn.Close()
	})
}

// turnAway tells a client that there is no room.
func (l *Listener) turnAway(_ context.Context, conn net.Conn) {
	if l.opts.TLS == nil { // a TLS handshake would cost more than there is room for
		sayWhy(conn, newReplies(conn, l.opts.speaks.lowest, l.opts.BusyEvery), refuse(rdmaio.ErrBusy, "%d clients are connecting already: retry later", l.opts.MaxHandshakes))
	}
	l.less(&l.refusals)
}

func (l *Listener) less(n *int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	*n--
}

// promote counts a handshake as a session if the limit allows another one.
func (l *Listener) promote() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.sessions >= l.opts.MaxSessions {
		return refuse(rdmaio.ErrBusy, "%d sessions are open, which is the limit", l.sessions)
	}
	l.sessions++
	return nil
}

// serve handles one connection from beginning to end.
func (l *Listener) serve(ctx context.Context, plain net.Conn) {
	conn := plain
	if l.opts.TLS != nil {
		conn = secureConn{Conn: tls.Server(plain, l.opts.TLS), plain: plain}
	}
	s := newSession(l, conn)
	defer s.out.stop()
	err := s.handshake(ctx, plain)
	l.less(&l.handshakes)
	if err == nil {
		err = s.serve()
		l.less(&l.sessions)
	}
	if err == nil || ctx.Err() != nil {
		return
	}
	l.log(conn, err)
	if errors.Is(err, rdmaio.ErrTLS) {
		tellPlain(plain, s, err)
		return
	}
	if !errors.Is(err, rdmaio.ErrLost) {
		if sendError(conn, s.out, err) {
			s.awaitReturn()
			drain(conn)
		}
	}
}

// log writes once why a connection ended. Refused sessions, and those that another session has
// ended, are normal and logged as information.
func (l *Listener) log(conn net.Conn, err error) {
	level := slog.LevelInfo
	if errors.Is(err, rdmaio.ErrTest) {
		level = slog.LevelDebug
	}
	if errors.Is(err, rdmaio.ErrFrame) || errors.Is(err, rdmaio.ErrTooLarge) || errors.Is(err, rdmaio.ErrVersion) || errors.Is(err, rdmaio.ErrTLS) {
		level = slog.LevelWarn
	}
	l.opts.Logger.Log(context.Background(), level, "session ended", "peer", conn.RemoteAddr(), "err", err)
}

// sayWhy sends the error that ends a session, after the replies that are waiting. Then it gives
// the client a moment to close the connection: if this side closed it with bytes left unread,
// the client might lose the error.
func sayWhy(conn net.Conn, out *replies, err error) {
	if sendError(conn, out, err) {
		drain(conn)
	}
}

// sendError closes the sending half afterwards, and reports whether all of that has worked.
func sendError(conn net.Conn, out *replies, err error) bool {
	if conn.SetDeadline(time.Now().Add(lingering)) != nil {
		return false
	}
	out.add(header{kind: kindError}, encodeError(rdmaio.AsError(err)))
	if out.flush() != nil {
		return false
	}
	half, ok := conn.(interface{ CloseWrite() error })
	return !ok || half.CloseWrite() == nil
}

func drain(conn net.Conn) {
	for b := make([]byte, firstBuffer); ; {
		if _, err := conn.Read(b); err != nil {
			return
		}
	}
}
