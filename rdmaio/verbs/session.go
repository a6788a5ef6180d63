package verbs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/rdmaio/tcp"
)

// session is the client's side: a TCP session and, once it has fenced, a lane for its posts. A
// request waits for the posts before it, and a post for the requests before it; see order.
type session struct {
	d       *Dialer
	address string
	hello   rdmaio.Hello
	ev      rdmaio.Events
	conn    *tcp.Conn
	running sync.WaitGroup

	mu     sync.Mutex
	order  order
	queue  []span // posts that are waiting
	lane   *lane  // nil: posts go by TCP
	fences int    // fences under way: posts wait until it is known how they will go
	over   error  // why the session has ended, or nil
	route  rdmaio.Route
}

var (
	_ rdmaio.Session = (*session)(nil)
	_ rdmaio.Routed  = (*session)(nil)
)

// span is a post: the mirror's bytes in [from, to), and a flush.
type span struct {
	from, to uint64
	seq      uint64 // number of the newest post in it
}

// maxSpan is up to how many bytes waiting posts are combined.
const maxSpan = 256 << 10

func newSession(d *Dialer, address string, h *rdmaio.Hello, ev rdmaio.Events, conn *tcp.Conn) *session {
	s := &session{
		d: d, address: address, hello: *h, ev: ev, conn: conn,
		route: rdmaio.Route{Transport: string(TCP), Why: errNotFenced},
	}
	conn.OnEnd(s.ended)
	return s
}

// ended is called when the TCP session has ended. If that was because of the lane, also if the
// daemon's card has failed first, the daemon is written by TCP for a while.
func (s *session) ended(why error) {
	if errors.Is(why, rdmaio.ErrLane) && s.d.avoided(s.address) == nil {
		s.d.avoid(s.address, why)
	}
	_ = s.endLane(why) // the error that has ended the session is more useful
}

var errNotFenced = errors.New("verbs: the session has not fenced the replica yet")

// Route implements [rdmaio.Routed].
func (s *session) Route() rdmaio.Route {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.route
}

// Post implements [rdmaio.Session].
func (s *session) Post(lsn uint64, segments [][]byte) error {
	s.mu.Lock()
	if s.lane == nil && s.fences == 0 {
		s.mu.Unlock()
		return s.conn.Post(lsn, segments)
	}
	err := s.post(lsn, segments)
	s.mu.Unlock()
	s.conn.Owed()
	return err
}

// post queues a post and passes it to the lane if possible. The lock is held.
func (s *session) post(lsn uint64, segments [][]byte) error {
	if s.over != nil {
		return fmt.Errorf("post: %w", s.over)
	}
	n, err := s.place(lsn, segments)
	if err != nil {
		return err
	}
	s.enqueue(lsn, n)
	if s.lane == nil {
		return nil // the fence under way decides how it goes
	}
	return s.pushed(s.push())
}

// place checks that the segments are the mirror's bytes from lsn on, and returns their length.
func (s *session) place(lsn uint64, segments [][]byte) (uint64, error) {
	ring := format.Ring(s.hello.Mirror.Bytes())
	at := lsn
	for _, seg := range segments {
		if len(seg) == 0 {
			continue
		}
		if n := uint64(len(seg)); n > ring.ToEnd(at) || &ring.At(at, 1)[0] != &seg[0] {
			return 0, &rdmaio.Error{Kind: rdmaio.ErrRange, Detail: fmt.Sprintf("the %d bytes posted at LSN %d are not at that place in the session's mirror", n, at)}
		}
		at += uint64(len(seg))
	}
	if (at-lsn)%format.Align != 0 {
		return 0, &rdmaio.Error{Kind: rdmaio.ErrRange, Detail: fmt.Sprintf("%d bytes are posted at LSN %d, must be a multiple of %d", at-lsn, lsn, format.Align)}
	}
	return at - lsn, nil
}

// enqueue adds a post to the queue, or to the last post in it.
func (s *session) enqueue(lsn, n uint64) {
	seq := s.order.post()
	if len(s.queue) > 0 {
		last := &s.queue[len(s.queue)-1]
		if !s.order.barred(last.seq) && (n == 0 || last.to == lsn && last.to+n-last.from <= maxSpan) {
			last.to, last.seq = last.to+n, seq
			return
		}
	}
	s.queue = append(s.queue, span{lsn, lsn + n, seq})
}

// push passes waiting posts to the lane, as many as it takes and as requests allow.
func (s *session) push() error {
	n := 0
	for n < len(s.queue) && s.order.free(s.queue[n].seq) && s.lane.take(s.queue[n]) {
		n++
	}
	s.queue = s.queue[:copy(s.queue, s.queue[n:])]
	return s.lane.send()
}

// pushed ends the session if the card has refused requests.
func (s *session) pushed(err error) error {
	if err != nil {
		s.laneFailed(s.lane, err)
		return fmt.Errorf("post: %w", err)
	}
	return nil
}

var errClearText = errors.New("this cluster has TLS, and RDMA is not encrypted: --via any allows it")

// Fence implements [rdmaio.Session]. It then opens a lane.
func (s *session) Fence(ctx context.Context) (format.Report, error) {
	if s.hello.Mirror == nil || s.d.opts.Mode == TCP {
		s.goByTCP(nil)
		return s.conn.Fence(ctx)
	}
	if o := &s.d.opts; o.Mode == Auto && (o.TCP.TLS != nil || o.TCP.DialTLS != nil) {
		s.goByTCP(errClearText)
		return s.conn.Fence(ctx)
	}
	s.mu.Lock()
	s.fences++
	s.mu.Unlock()
	var report format.Report
	err := s.before(ctx, func() (err error) {
		if err = s.endLane(nil); err != nil { // the fence revokes it anyway
			return err
		}
		if report, err = s.conn.Fence(ctx); err != nil {
			return err
		}
		return s.openLane(ctx)
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.fences--; s.fences == 0 {
		err = cmp.Or(err, s.resume())
	}
	return report, err
}

// resume sends the posts that waited for the fence.
func (s *session) resume() error {
	if s.lane != nil {
		return s.pushed(s.push())
	}
	ring := format.Ring(s.hello.Mirror.Bytes())
	for _, p := range s.queue {
		if err := s.conn.Post(p.from, ring.Segments(nil, p.from, p.to)); err != nil {
			return err
		}
	}
	s.queue = s.queue[:0]
	s.order.done(s.order.posted)
	return nil
}

// goByTCP notes that posts go by TCP, and why; nil if RDMA was not requested.
func (s *session) goByTCP(why error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.route = rdmaio.Route{Transport: string(TCP), Why: why}
}

// goBy makes posts go by the lane. It returns an error if the session has ended.
func (s *session) goBy(l *lane) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.over != nil {
		return s.over
	}
	s.lane = l
	s.route = rdmaio.Route{Transport: string(Verbs), Card: l.card.name}
	s.running.Go(l.run)
	return nil
}

// before carries out a request for which the posts after it wait. If its outcome is unknown,
// the session ends, because a post must not overtake the request.
func (s *session) before(ctx context.Context, ask func() error) error {
	s.mu.Lock()
	at := s.order.bar()
	s.mu.Unlock()
	asked := false
	err := s.after(ctx, at, func() error {
		asked = true
		return ask()
	})
	if asked && err != nil && ctx.Err() != nil {
		s.conn.Abort(fmt.Errorf("%w: a request was cancelled and its outcome is unknown: %w", rdmaio.ErrLost, context.Cause(ctx)))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.order.unbar(at)
	if s.lane != nil && s.over == nil {
		if perr := s.push(); perr != nil {
			s.laneFailed(s.lane, perr)
		}
	}
	return err
}

// after carries out a request once the posts up to a number have been answered.
func (s *session) after(ctx context.Context, at uint64, ask func() error) error {
	s.mu.Lock()
	wait := s.order.wait(at)
	s.mu.Unlock()
	if wait != nil {
		select {
		case <-wait:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return ask()
}

// behind carries out a request once all posts before it have been answered.
func (s *session) behind(ctx context.Context, ask func() error) error {
	s.mu.Lock()
	at := s.order.posted
	s.mu.Unlock()
	return s.after(ctx, at, ask)
}

// Read implements [rdmaio.Session].
func (s *session) Read(ctx context.Context, lsn uint64, p []byte) error {
	return s.behind(ctx, func() error { return s.conn.Read(ctx, lsn, p) })
}

// Align implements [rdmaio.Session].
func (s *session) Align(ctx context.Context, lsn uint64) error {
	return s.before(ctx, func() error { return s.conn.Align(ctx, lsn) })
}

// Reset implements [rdmaio.Session].
func (s *session) Reset(ctx context.Context, at format.TrimPoint) error {
	return s.before(ctx, func() error { return s.conn.Reset(ctx, at) })
}

// Seal implements [rdmaio.Session].
func (s *session) Seal(ctx context.Context, in rdmaio.SealIn) error {
	return s.before(ctx, func() error { return s.conn.Seal(ctx, in) })
}

// Reseal implements [rdmaio.Session].
func (s *session) Reseal(ctx context.Context, version uint64, set []format.ID) error {
	return s.behind(ctx, func() error { return s.conn.Reseal(ctx, version, set) })
}

// Trim implements [rdmaio.Session].
func (s *session) Trim(ctx context.Context, at format.TrimPoint) error {
	return s.behind(ctx, func() error { return s.conn.Trim(ctx, at) })
}

// Info implements [rdmaio.Session].
func (s *session) Info(ctx context.Context) (info rdmaio.Info, err error) {
	err = s.behind(ctx, func() error {
		info, err = s.conn.Info(ctx)
		return err
	})
	return info, err
}

// Close implements [rdmaio.Session].
func (s *session) Close() error {
	err := s.conn.Close()
	err = cmp.Or(s.endLane(rdmaio.ErrClosed), err)
	s.running.Wait()
	return err
}
