package agent

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/pmemlog"
	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/rdmaio"
)

const (
	catchUp     = 10     // a burst is a second's bytes divided by this
	sysfs       = "/sys" // has the kernel's list of bad blocks
	scrubJitter = 10     // the time between scrubs varies by ScrubEvery divided by this
)

// scrubber scrubs the pool, one replica after the other and no faster than
// Options.ScrubRate. The control plane schedules scrubs; the scrubber starts one itself only
// if there was none for Options.ScrubEvery. It runs in a goroutine of its own and delays no
// other work.
type scrubber struct {
	a     *Agent
	limit *rate.Limiter
	asked chan openapi.Operator // a scrub that the control plane has requested; capacity 1

	bytes, records, runs, damage, healed atomic.Uint64
	busy                                 atomic.Bool  // a requested scrub is running
	completed                            atomic.Int64 // when the last complete scrub ended, since begun
	begun                                time.Time
}

func newScrubber(a *Agent) *scrubber {
	pace := a.opts.ScrubRate
	s := &scrubber{a: a, begun: time.Now(), asked: make(chan openapi.Operator, 1), limit: rate.NewLimiter(rate.Limit(pace), int(min(pace/catchUp, math.MaxInt32)))}
	s.limit.AllowN(s.begun, s.limit.Burst()) // no burst at the start
	return s
}

// age returns the time since the last complete scrub, or since the agent was created.
func (s *scrubber) age() time.Duration {
	return time.Since(s.begun) - time.Duration(s.completed.Load())
}

// pace waits until n bytes may be read.
func (s *scrubber) pace(ctx context.Context, n int) error {
	for n > 0 {
		some := min(n, s.limit.Burst())
		if err := s.limit.WaitN(ctx, some); err != nil {
			return err
		}
		n -= some
	}
	return nil
}

// ask queues a scrub for the control plane, unless one is queued or running. It never
// waits.
func (s *scrubber) ask(op openapi.Operator) {
	if s.busy.Load() {
		return
	}
	select {
	case s.asked <- op:
	default:
	}
}

// run scrubs on request, and after ScrubEvery without a request, until ctx ends.
func (s *scrubber) run(ctx context.Context) error {
	every := s.a.opts.ScrubEvery
	var due <-chan time.Time // nil if ScrubEvery is negative
	var t *time.Timer
	if every >= 0 {
		t = time.NewTimer(around(every))
		defer t.Stop()
		due = t.C
	}
	for {
		var begun time.Time
		select {
		case <-due:
			begun = time.Now()
			s.scrub(ctx)
		case op := <-s.asked:
			begun = time.Now()
			s.carryOut(ctx, &op)
		case <-ctx.Done():
			return nil
		}
		if t != nil {
			t.Reset(max(0, around(every)-time.Since(begun)))
		}
	}
}

// around returns a random time close to d, so that daemons that were started together don't scrub together.
func around(d time.Duration) time.Duration {
	return d - d/scrubJitter + rand.N(2*(d/scrubJitter)+1)
}

// carryOut does a requested scrub and reports the result.
func (s *scrubber) carryOut(ctx context.Context, op *openapi.Operator) {
	s.busy.Store(true)
	defer s.busy.Store(false)
	switch complete := s.scrub(ctx); {
	case ctx.Err() != nil: // the control plane requests it again
	case complete:
		s.a.result(op, nil)
	default:
		s.a.result(op, errIncomplete)
	}
}

// errIncomplete means that some of the pool could not be read. The daemon's log says what,
// and so does the summary of each damaged replica.
var errIncomplete = errors.New("a part of the pool can't be read; see the daemon's log")

// scrub reads the pool's metadata and then all replicas, whatever errors it finds. It
// returns whether it could read everything, damaged or not.
func (s *scrubber) scrub(ctx context.Context) (complete bool) {
	begun := time.Now()
	complete = s.pool(ctx)
	for _, l := range s.a.pool.Replicas() {
		if ctx.Err() != nil {
			return false
		}
		if l.Err == nil { // otherwise it was logged when the agent started
			complete = s.replica(ctx, l.Replica) && complete
		}
	}
	if !complete || ctx.Err() != nil {
		return false
	}
	s.runs.Add(1)
	s.completed.Store(int64(time.Since(s.begun)))
	s.a.log.Info("scrubbed the pool", "seconds", time.Since(begun).Seconds(), "damaged_replicas", s.a.damaged())
	return true
}

// pool scrubs the pool's metadata, and returns whether it could read all of it.
func (s *scrubber) pool(ctx context.Context) bool {
	res, err := s.a.pool.Scrub(ctx, s.pace)
	s.bytes.Add(res.Bytes)
	s.healed.Add(uint64(len(res.Healed)))
	s.damage.Add(uint64(len(res.Healed) + len(res.Damaged)))
	for i := range res.Healed {
		s.a.log.Warn("scrub: repaired damaged pool metadata", "err", &res.Healed[i])
	}
	for i := range res.Damaged {
		s.a.log.Error("scrub: pool metadata is damaged", "err", &res.Damaged[i])
	}
	return s.came(err)
}

// replica scrubs one replica. It returns whether it could read all of it, or the replica no
// longer exists.
func (s *scrubber) replica(ctx context.Context, id format.ID) bool {
	r, err := s.a.pool.Replica(id)
	if err != nil {
		return errors.Is(err, pmemlog.ErrNotFound)
	}
	res, err := r.Scrub(ctx, s.pace)
	s.bytes.Add(res.Bytes)
	s.records.Add(res.Records)
	s.healed.Add(uint64(len(res.Healed)))
	s.damage.Add(uint64(len(res.Healed)))
	log := s.a.log.With("log", r.Log(), "replica", id)
	for _, part := range res.Healed {
		log.Warn("scrub: repaired a replica's damaged header", "err", part)
	}
	if res.Header != nil {
		s.damage.Add(1)
		log.Error("scrub: a replica's header is damaged", "err", res.Header)
	}
	if d := res.Damage; d != nil {
		s.damage.Add(1)
		log.Error("scrub: a replica is damaged; its writer repairs it, or the next one that opens the log", "lsn", d.LSN, "err", d.Err)
		s.repair(r, d)
	}
	return s.came(err)
}

// came returns whether a scrub was complete, and logs why not.
func (s *scrubber) came(err error) bool {
	switch {
	case err == nil, errors.Is(err, pmemlog.ErrNotFound):
		return true
	case errors.Is(err, context.Canceled), errors.Is(err, pmemlog.ErrClosed): // the agent leaves
	case errors.Is(err, pmemlog.ErrUnsettled): // fences read and check such a replica
		s.a.log.Info("a replica was not scrubbed", "err", err)
		return true
	default:
		s.a.log.Warn("scrub incomplete", "err", err)
	}
	return false
}

// repair ends the session of the replica's writer. The writer reconnects, its fence finds
// what the replica lacks, and it sends that again from its mirror. A read-only pool can't be
// repaired, so its sessions go on. If a fence has already cut the damaged tail off, the
// repair is in progress.
func (s *scrubber) repair(r *pmemlog.Replica, d *pmemlog.Damage) {
	s.a.news.Notify()
	if now := r.Info(); now.Failure != nil || now.Damage == nil || now.Tail <= d.LSN {
		return
	}
	if h := s.a.catalog.served(r.ID()); h != nil {
		h.endFenced(refuse(rdmaio.ErrMedium, "the replica is damaged from LSN %d on (%v): reconnect to repair it", d.LSN, d.Err))
	}
}

// damaged returns how many replicas are known to be damaged.
func (a *Agent) damaged() int {
	n := 0
	for _, l := range a.pool.Replicas() {
		if r, err := a.pool.Replica(l.Replica); err != nil || r.Info().Damage != nil {
			n++
		}
	}
	return n
}

// lookAtBadBlocks logs which blocks of the pool's device the kernel has marked as bad, and
// returns their size in bytes.
func (a *Agent) lookAtBadBlocks(sysfs string) uint64 {
	if a.opts.Media == MediaVolatile {
		return 0
	}
	path := a.opts.poolPath()
	ranges, err := pmemlog.BadBlocks(path, sysfs)
	if err != nil {
		a.log.Warn("can't read the kernel's list of bad blocks", "err", err)
		return 0
	}
	var sectors uint64
	for _, r := range ranges {
		sectors += r.Count
	}
	if sectors > 0 {
		a.log.Warn("the pool's device has bad blocks; a scrub will show whether they affect replicas", "pool", path, "ranges", len(ranges), "bytes", sectors*pmemlog.SectorSize, "first_sector", ranges[0].Sector)
	}
	return sectors * pmemlog.SectorSize
}
