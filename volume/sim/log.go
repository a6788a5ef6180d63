package sim

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	logformat "github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/xts"
)

// chance is a random source that several goroutines may use.
type chance struct {
	mu  sync.Mutex
	rng *rand.Rand
}

func newChance(seed uint64) *chance { return &chance{rng: rand.New(rand.NewPCG(seed, 0))} }

func (c *chance) n(n int) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.rng.IntN(n)
}

// perm returns the numbers below n in some order.
func (c *chance) perm(n int) []int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.rng.Perm(n)
}

// oneIn is true once in n calls.
func (c *chance) oneIn(n int) bool { return c.n(n) == 0 }

// pause waits for up to most.
func (c *chance) pause(most time.Duration) { <-time.After(time.Duration(c.n(int(most)))) }

// record is a record of the modelled log.
type record struct {
	logformat.Header
	payload []byte
	done    chan struct{}
	err     error // once done is closed
	told    bool  // done is closed
}

// finish tells the writer what has become of its record, once. The log's lock is held.
func (r *record) finish(err error) {
	if !r.told {
		r.told, r.err = true, err
		close(r.done)
	}
}

// history is the modelled log. It keeps all records, also those that were trimmed.
type history struct {
	*chance
	capacity uint64
	latency  time.Duration // of a commit, at most
	headed   func()        // called after the commit of a head; may be nil
	cipher   *xts.Cipher   // nil unless the data are encrypted

	mu      sync.Mutex
	records []*record
	commit  uint64
	trim    uint64
	epoch   uint64
	writer  *session
	broken  string // a rule that the volume has broken

	rollbacks []rollback
	pieces    map[pieceAt][]byte // that gateways have sent to stages
}

var errFenced = errors.New("another writer has opened the log")

func (h *history) tail() uint64 {
	if n := len(h.records); n > 0 {
		return h.records[n-1].End()
	}
	return 0
}

// next returns the epoch of the next open.
func (h *history) next() uint64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.epoch + 1
}

// open fences the writer before, and returns the next one's session. Some of the records that were not committed are
// lost; those that are left are committed.
func (h *history) open() *session {
	h.mu.Lock()
	defer h.mu.Unlock()
	kept, committed := 0, h.commit
	for kept < len(h.records) && h.records[kept].End() <= h.commit {
		kept++
	}
	kept += h.n(len(h.records) - kept + 1)
	for i, r := range h.records {
		if r.End() > h.commit {
			var err error
			if i >= kept || h.oneIn(2) { // its writer may not hear that it was kept
				err = errFenced
			}
			r.finish(err)
		}
	}
	h.records = h.records[:kept:kept]
	h.commit = h.tail()
	h.epoch++
	s := &session{h: h, epoch: h.epoch, oldest: h.trim, done: make(chan struct{}), mirror: map[uint64]*record{}, tail: h.tail(), trim: h.trim}
	for _, r := range h.records {
		s.mirror[r.LSN] = r
	}
	if old := h.writer; old != nil {
		old.commit = committed
		go func() { // it notices later
			h.pause(time.Second)
			old.end()
		}()
	}
	h.writer = s
	return s
}

// replay returns the disk after all records below an LSN, and after the rollbacks up to another one.
func (h *history) replay(size, upto, now uint64) []byte {
	h.mu.Lock()
	rollbacks := h.rollbacks
	h.mu.Unlock()
	disk, from := make([]byte, size), uint64(0)
	for _, r := range rollbacks {
		if r.at <= now && r.at > from {
			disk, from = h.replay(size, r.to, r.to), r.at
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, r := range h.records {
		if r.LSN < from {
			continue
		}
		if r.LSN >= upto {
			break
		}
		c, err := format.DecodeChange(r.Meta, r.Length)
		if err != nil {
			panic(err)
		}
		if c.Length > 0 {
			clear(disk[c.Offset:c.End()])
			if n := copy(disk[c.Offset:], h.data(r)); h.cipher != nil {
				h.cipher.Decrypt(disk[c.Offset:][:n], c.Offset/format.BlockSize)
			}
		}
	}
	return disk
}

// session is one writer's view of the log.
type session struct {
	h      *history
	epoch  uint64
	oldest uint64
	once   sync.Once
	done   chan struct{}

	// The writer's mirror, guarded by the log's lock. It stays as it is when another writer has taken over.
	mirror     map[uint64]*record
	tail, trim uint64
	commit     uint64 // when another writer took over
}

func (s *session) end() { s.once.Do(func() { close(s.done) }) }

// Done implements volume.Log.
func (s *session) Done() <-chan struct{} { return s.done }

// Err implements volume.Log.
func (s *session) Err() error {
	select {
	case <-s.done:
		return errFenced
	default:
		return nil
	}
}

// Submit implements volume.Log. The record is committed after a while, with all before it.
func (s *session) Submit(_ context.Context, rec logformat.Record) (volume.Ticket, error) {
	h := s.h
	h.mu.Lock()
	defer h.mu.Unlock()
	r := &record{payload: append([]byte(nil), rec.Payload...), done: make(chan struct{})}
	r.Header = logformat.Header{Kind: logformat.KindData, Length: uint32(len(rec.Payload)), Epoch: s.epoch, Meta: rec.Meta}
	if h.writer != s {
		r.LSN = s.tail + logformat.PadBefore(s.tail, r.Size(), h.capacity)
		s.mirror[r.LSN], s.tail = r, r.End()
		go func() { // it waits for replicas that refuse it
			<-s.done
			h.mu.Lock()
			defer h.mu.Unlock()
			r.finish(errFenced)
		}()
		return ticket{r}, s.Err()
	}
	r.LSN = h.tail() + logformat.PadBefore(h.tail(), r.Size(), h.capacity)
	if r.End() > h.trim+h.capacity {
		h.broken = "the log is full"
		return nil, errors.New(h.broken)
	}
	h.records = append(h.records, r)
	s.mirror[r.LSN], s.tail = r, r.End()
	go func() {
		h.pause(h.latency)
		h.committed(s, r)
		if c, _ := format.DecodeChange(r.Meta, r.Length); c.Op == format.OpHead && h.headed != nil {
			h.headed()
		}
	}()
	return ticket{r}, nil
}

func (h *history) committed(s *session, upto *record) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.writer != s || upto.End() <= h.commit {
		return
	}
	for _, r := range h.records {
		if r.LSN >= h.commit && r.End() <= upto.End() {
			r.finish(nil)
		}
	}
	h.commit = upto.End()
}

type ticket struct{ r *record }

// Span implements volume.Ticket.
func (t ticket) Span() (lsn, end uint64) { return t.r.LSN, t.r.End() }

// Wait implements volume.Ticket.
func (t ticket) Wait(ctx context.Context) error {
	select {
	case <-t.r.done:
		return t.r.err // not written any more
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// ReadAt implements volume.Log.
func (s *session) ReadAt(p []byte, lsn uint64, off int) error {
	h := s.h
	h.mu.Lock()
	defer h.mu.Unlock()
	if lsn < s.oldest || s.tail > lsn+h.capacity || lsn < s.trim && h.oneIn(2) {
		return volume.ErrOverwritten
	}
	r := s.mirror[lsn]
	if r == nil {
		return errFenced
	}
	copy(p, r.payload[off:off+len(p)])
	return nil
}

// AwaitQuorum implements volume.Log. The replicas always work.
func (s *session) AwaitQuorum(context.Context) error { return nil }

// Headers implements volume.Log.
func (s *session) Headers(lsn uint64, visit func(h logformat.Header) error) (uint64, error) {
	s.h.mu.Lock()
	records, commit := s.h.records, s.h.commit
	s.h.mu.Unlock()
	for _, r := range records {
		if r.LSN < lsn || r.End() > commit {
			continue
		}
		if err := visit(r.Header); err != nil {
			return r.LSN, err
		}
	}
	return commit, nil
}

// Trim implements volume.Log.
func (s *session) Trim(lsn uint64) error {
	h := s.h
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.writer != s {
		return errFenced
	}
	if lsn > h.commit {
		h.broken = "a trim beyond what is committed"
	}
	h.trim = max(h.trim, lsn)
	s.trim = h.trim
	return nil
}

func (s *session) get(f func(h *history) uint64) uint64 {
	s.h.mu.Lock()
	defer s.h.mu.Unlock()
	return f(s.h)
}

// TrimLSN implements volume.Log.
func (s *session) TrimLSN() uint64 { return s.get(func(*history) uint64 { return s.trim }) }

// Commit implements volume.Log.
func (s *session) Commit() uint64 {
	return s.get(func(h *history) uint64 {
		if h.writer != s {
			return s.commit
		}
		return h.commit
	})
}

// Tail implements volume.Log.
func (s *session) Tail() uint64 { return s.get(func(*history) uint64 { return s.tail }) }

// Free implements volume.Log.
func (s *session) Free() uint64 {
	return s.get(func(h *history) uint64 { return s.trim + h.capacity - s.tail })
}

// MaxPayload implements volume.Log.
func (s *session) MaxPayload() int { return logformat.MaxRecordPayload(s.h.capacity) }

// newestHead returns a log that has the newest committed head and nothing else, and what this head says.
func (h *history) newestHead() (*history, *format.Head) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for i := len(h.records) - 1; i >= 0; i-- {
		r := h.records[i]
		if c, _ := format.DecodeChange(r.Meta, r.Length); c.Op != format.OpHead || r.End() > h.commit {
			continue
		}
		head, err := format.DecodeHead(r.payload)
		if err != nil {
			panic(err)
		}
		return &history{chance: h.chance, capacity: h.capacity, latency: h.latency, records: []*record{r}, commit: r.End(), trim: head.Upto, epoch: h.epoch + checker}, head
	}
	return nil, nil
}

// leave says that a killed writer sends nothing more.
func (h *history) leave(s *session) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.writer != s {
		return
	}
	h.writer, s.commit = nil, h.commit
	for _, r := range h.records {
		if r.End() > h.commit {
			r.finish(errFenced) // the next open finds out whether it was kept
		}
	}
}
