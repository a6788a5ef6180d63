package nbd

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/volume/internal/throttle"
)

// Disk is what is served. Its methods return when the request is done.
type Disk interface {
	// Size returns the size in bytes. It may grow; a client learns of that when it connects.
	Size() uint64
	Read(ctx context.Context, p []byte, off uint64) error
	Write(ctx context.Context, p []byte, off uint64) error
	// Zero makes a range read as zeroes.
	Zero(ctx context.Context, off, n uint64) error
	// Discard says that the content of a range is no longer needed.
	Discard(ctx context.Context, off, n uint64) error
}

// Quick is a Disk that can tell what needs no waiting. One goroutine does all such requests that have arrived together, and
// answers them together.
type Quick interface {
	// ReadNow is Read if that needs no waiting. Else it returns false, and p may have any content.
	ReadNow(ctx context.Context, p []byte, off uint64) bool
	// Start begins a write, of which it copies the data. It returns nil if that would have to wait, or can't be done;
	// then nothing has happened.
	Start(ctx context.Context, p []byte, off uint64) Ticket
}

// Settler is a Disk on which a request may go on after its context has ended.
type Settler interface {
	// Settle returns when each earlier request has taken effect, or never will, if its context has ended. Reads may still run.
	Settle(ctx context.Context) error
}

// Ticket is a write whose outcome is not known yet. It must be waited for.
type Ticket = interface {
	// Ended reports whether Wait returns at once.
	Ended() bool
	Wait() error
}

// Started is the former name of Ticket.
type Started = Ticket

// Options configure a server.
type Options struct {
	// Name is the export's name. Clients may also ask for the empty name.
	Name string
	// ReadOnly has the server refuse all changes of the disk.
	ReadOnly bool
	// Snapshots, unless nil, are exports, too: each has the disk's name, an @, and its own name.
	Snapshots Snapshots
	// Code returns the error number for an error of the disk or a snapshot. With hangUp the connection ends without an answer, so
	// that the client reconnects and repeats its requests.
	Code func(error) (code Code, hangUp bool)
	// Admit, unless nil, is called when a client asks for an export. It may take its time. The client gets the text of an error, unless Code hangs up.
	// Otherwise, leave is called when the connection has ended; byClient says that the client has ended it.
	Admit func(ctx context.Context, c Visitor) (leave func(byClient bool), err error)
	// Memory limits the data of all running requests to the disk, in bytes; 64 MiB if zero. Those to snapshots get half as much, together.
	Memory int64
	Logger *slog.Logger // slog.Default() if nil
	// Throttle, unless nil, holds the clients of the disk to a volume's limits. Flushes and snapshots are free.
	Throttle *throttle.Throttle

	leaveTime time.Duration // 10 s if zero
}

const (
	negotiationTime = 10 * time.Second
	inFlight        = 1024             // requests of a connection that run at a time
	leaveTime       = 10 * time.Second // for what a client that has gone has sent: the next one waits for it
)

type server struct {
	opts    Options
	live    *export  // the disk
	backups *buffers // memory for the data of snapshots

	mu       sync.Mutex
	conns    map[*conn]bool
	accepted uint64 // connections so far
	serving  int    // connections whose requests are done
}

// Serve serves the disk on a listener until ctx ends. Then it closes the listener and the connections, and returns when all
// requests have ended.
func Serve(ctx context.Context, ln net.Listener, disk Disk, o Options) error {
	if o.Memory == 0 {
		o.Memory = 64 << 20
	}
	if o.Logger == nil {
		o.Logger = slog.Default()
	}
	if o.leaveTime == 0 {
		o.leaveTime = leaveTime
	}
	s := newServer(disk, o)
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	stop := context.AfterFunc(ctx, func() { _ = ln.Close() })
	defer stop()
	for pauses := wait.Backoff(time.Millisecond, time.Second); ; {
		accepted, err := ln.Accept()
		switch {
		case ctx.Err() != nil:
			if err == nil {
				_ = accepted.Close()
			}
			return nil
		case errors.Is(err, net.ErrClosed):
			return err
		case err != nil: // such as too many open files
			o.Logger.Warn("can't accept an NBD client; retrying", "err", err)
			_ = wait.Sleep(ctx, pauses.NextBackOff())
			continue
		}
		pauses.Reset()
		c := s.add(ctx, accepted)
		running.Go(func() { s.serve(c) })
	}
}

func newServer(disk Disk, o Options) *server {
	s := &server{opts: o, conns: map[*conn]bool{}}
	s.live, s.backups = s.diskExport(disk), s.newMemory()
	return s
}

// add numbers a connection: what an older one has been sent comes first.
func (s *server) add(ctx context.Context, accepted net.Conn) *conn {
	c := newConn(s, accepted)
	c.ctx, c.cancel = context.WithCancel(ctx)
	c.allowed, c.refuseAll = context.WithCancel(c.ctx)
	c.inBurst = wait.ForMore(c.allowed)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.accepted++
	c.number = s.accepted
	s.conns[c] = true
	return c
}

func (s *server) serve(c *conn) {
	stop := context.AfterFunc(c.ctx, c.close)
	defer stop()
	defer c.cancel()
	defer func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.conns, c)
	}()
	defer c.closeSnapshot()
	defer c.dismiss()
	_ = c.net.SetDeadline(time.Now().Add(negotiationTime))
	if err := c.handshake(); err != nil {
		defer c.end(err)
		if !errors.Is(err, errDone) && c.ctx.Err() == nil && c.proxied == nil { // a proxy logs that itself
			s.opts.Logger.Info("an NBD client did not choose an export", "err", err)
		}
		return
	}
	_ = c.net.SetDeadline(time.Time{})
	if c.snapshot == nil && c.proxied == nil && !s.settle(c) {
		return
	}
	n, ok := s.begin(c)
	if !ok {
		return
	}
	s.opts.Logger.Info("NBD client connected", "export", c.name, "connections", n)
	c.serve()
	s.mu.Lock()
	s.serving--
	n = s.serving
	s.mu.Unlock()
	s.opts.Logger.Info("NBD client disconnected", "export", c.name, "connections", n, "why", c.reason())
}

// settle waits for the older connections whose client has gone, until all that they were sent has taken effect, or never will.
func (s *server) settle(c *conn) (ok bool) {
	late := time.NewTimer(s.opts.leaveTime)
	defer late.Stop()
	for _, other := range s.leaving(c.number) {
		select {
		case <-other.ctx.Done():
		case <-c.ctx.Done():
			return false
		case <-late.C:
			late.Reset(0) // for the others
			s.mu.Lock()   // it has begun, or never will
			other.end(errors.New("the client has gone"))
			s.mu.Unlock()
		}
		if _, ok := c.disk.(Settler); !ok {
			other.running.Wait()
		}
	}
	d, ok := c.disk.(Settler)
	return !ok || d.Settle(c.ctx) == nil
}

// begin allows a connection its first request.
func (s *server) begin(c *conn) (connections int, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.ctx.Err() != nil {
		return 0, false
	}
	c.noteHangUp()
	s.serving++
	c.running.Add(1)
	return s.serving, true
}

// leaving returns the connections to the disk before a number whose client has gone.
func (s *server) leaving(number uint64) []*conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	var gone []*conn
	for c := range s.conns {
		if c.number < number && c.snapshot == nil && hungUp(c.net) {
			gone = append(gone, c)
		}
	}
	return gone
}
