package volume

import (
	"context"
	"time"

	"golang.org/x/time/rate"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// Op is what a request does.
type Op string

// The operations.
const (
	OpRead    Op = "read"
	OpWrite   Op = "write"
	OpZero    Op = "zero"
	OpDiscard Op = "discard"
)

// Request describes a request that has ended, for metrics.
type Request struct {
	Op    Op
	Off   uint64
	Bytes uint64
	Err   error
	// Took is the total time. Wait is the part spent on log space, the throttle or a range lock.
	// Log is the wait for the log's quorum, and Store the time spent reading from the store.
	Took, Wait, Log, Store time.Duration
}

// request is a request's context, with its options and timings. It belongs to one goroutine.
type request struct {
	context.Context //nolint:containedctx // it is one
	about           Request
	begun           time.Time
	noWait          bool // fail with errWait instead of waiting for the store
	oneTrip         bool // fail with errWait if a gathered read is not enough
	window          bool // read ahead of a sequence
	stream          bool // read ahead of a long sequence
	forClient       bool // reads data for a client, so the host's read cache may answer
	uncached        bool // don't cache map pages; see also isCollecting
	coming          bool // set with errWait if the kernel has begun to fetch the blocks
	paused          bool // a snapshot fails unless writes are paused for it

	from  objects.Store // the only copy of the store that is read; nil for any
	loan  *loan         // if set, blocks may stay in the windows that have them
	queue queue
	piece *piece // of the staged write that is being appended

	top      *format.Checkpoint // the newest checkpoint when the blocks were located
	tree     *format.Checkpoint // if set, its table of objects replaces the layout's
	snapshot *Snapshot          // nil for the live disk
}

func (v *Volume) begin(ctx context.Context, op Op, off, n uint64) *request {
	return &request{Context: ctx, about: Request{Op: op, Off: off, Bytes: n}, begun: time.Now()}
}

// done reports a request, and logs a slow one.
func (v *Volume) done(r *request, err error) error {
	if v.count(r, err); r.about.Took >= v.opts.SlowAfter {
		v.slow.note(v, &r.about)
	}
	return err
}

// count ends a request's time, and reports the request.
func (v *Volume) count(r *request, err error) {
	r.about.Err, r.about.Took = err, time.Since(r.begun)
	if err != nil {
		v.settler.notify()
	}
	if r.about.Op == OpRead || r.about.Op == OpWrite {
		v.reclaim.noteBytes(r.about.Bytes)
	}
	if v.opts.Observe != nil {
		v.opts.Observe(&r.about)
	}
}

// background returns an internal request, whose timings are not reported.
func background(ctx context.Context) *request { return &request{Context: objects.InBackground(ctx)} }

// inTree returns a background request that finds objects through a checkpoint, which may be in
// progress.
func inTree(ctx context.Context, tree *format.Checkpoint) *request {
	return &request{Context: objects.InBackground(ctx), tree: tree}
}

// measure adds the time since begun to a part of the request's time.
func (r *request) measure(part func(*Request) *time.Duration, begun time.Time) {
	*part(&r.about) += time.Since(begun)
}

func waited(r *Request) *time.Duration { return &r.Wait }
func logged(r *Request) *time.Duration { return &r.Log }
func stored(r *Request) *time.Duration { return &r.Store }

// slowEvery is the minimum interval between two log lines about slow requests.
const slowEvery = 10 * time.Second

// slowLog logs slow requests, one every few seconds.
type slowLog struct{ rate.Sometimes }

func (s *slowLog) note(v *Volume, r *Request) {
	s.Do(func() {
		v.opts.Logger.Warn("slow request; others are not logged for a while", "op", r.Op, "offset", r.Off, "bytes", r.Bytes,
			"took", r.Took.Round(time.Millisecond), "waited_for_space", r.Wait.Round(time.Millisecond),
			"log", r.Log.Round(time.Millisecond), "store", r.Store.Round(time.Millisecond), "err", r.Err)
	})
}
