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
	// Took is the whole time. These are its parts: waiting for space in the log, for the pace or for another write
	// to the same block; waiting until the log has committed the write; and reading from the store.
	Took, Wait, Log, Store time.Duration
}

// request is the context of a request, in which the parts of its time are measured. It belongs to one goroutine.
type request struct {
	context.Context //nolint:containedctx // it is one
	about           Request
	begun           time.Time
	now             bool // the request must not wait for the store
	stream          bool // it reads ahead of a long sequence
	uncached        bool // the pages that it reads are not kept

	from objects.Store // the only copy of the store that is read; nil for any

	top  *format.Checkpoint // the newest one when the blocks were located that are being read
	tree *format.Checkpoint // for merges: where blocks are found instead of in the newest one
	past *Snapshot          // that is read; nil for the disk
}

func (v *Volume) begin(ctx context.Context, op Op, off, n uint64) *request {
	return &request{Context: ctx, about: Request{Op: op, Off: off, Bytes: n}, begun: time.Now()}
}

// done reports a request, and logs a slow one.
func (v *Volume) done(r *request, err error) error {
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
	if r.about.Took >= v.opts.SlowAfter {
		v.slow.note(v, &r.about)
	}
	return err
}

// background is a request that nobody made: its time is not reported.
func background(ctx context.Context) *request { return &request{Context: objects.InBackground(ctx)} }

// inTree is a request that finds blocks by a checkpoint, which may be one that is being made.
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

// slowEvery is the least time between two log lines about slow requests.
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
