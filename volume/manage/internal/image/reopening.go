package image

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/volume"
)

// Reader is one source of a snapshot's data.
type Reader struct {
	Snapshot
	Close func()
}

// Reopening is a snapshot that is opened again when a request fails: its gateway may have ended,
// or garbage collection may have merged the objects that were read without the gateway.
type Reopening struct {
	open   func(context.Context) (*Reader, error)
	failed func(request, open error) error
	size   uint64

	// use is a read-write lock whose waits end with a context. A request holds 1, and replace holds
	// exclusive.
	use *semaphore.Weighted
	now *Reader
	err error // why there is no further reader
}

// NewReopening returns a snapshot that reads from first, and after a failure from what open
// returns. If open fails, too, failed returns the error for this request and all later failures.
func NewReopening(first *Reader, open func(context.Context) (*Reader, error), failed func(request, open error) error) *Reopening {
	return &Reopening{now: first, open: open, failed: failed, size: first.Size(), use: semaphore.NewWeighted(exclusive)}
}

const (
	reopens     = 4 // for one request
	reopenPause = 250 * time.Millisecond
	exclusive   = 1 << 30 // more than there are requests at a time
)

// Close closes the present reader. No request may run.
func (l *Reopening) Close() { l.now.Close() }

func (l *Reopening) do(ctx context.Context, request func(Snapshot) error) error {
	for i := 0; ; i++ {
		if l.use.Acquire(ctx, 1) != nil {
			return context.Cause(ctx)
		}
		r := l.now
		err := request(r)
		l.use.Release(1)
		if err == nil || ctx.Err() != nil || i == reopens {
			return err
		}
		if err := l.replace(ctx, r, err, i); err != nil {
			return err
		}
	}
}

// replace opens another reader, unless another request has done so.
func (l *Reopening) replace(ctx context.Context, failed *Reader, why error, attempt int) error {
	if l.use.Acquire(ctx, exclusive) != nil {
		return context.Cause(ctx)
	}
	defer l.use.Release(exclusive)
	if l.now != failed || l.err != nil {
		return l.err
	}
	var next *Reader
	err := volume.ErrNoSnapshot // a new snapshot may not be in the store's newest checkpoint yet
	for ; attempt <= reopens && errors.Is(err, volume.ErrNoSnapshot); attempt++ {
		if err = wait.Sleep(ctx, time.Duration(attempt)*reopenPause); err == nil {
			next, err = l.open(ctx)
		}
	}
	switch {
	case ctx.Err() != nil && next == nil:
		return context.Cause(ctx)
	case err != nil:
		l.err = l.failed(why, err)
	}
	if next != nil {
		l.now.Close()
		l.now = next
	}
	return l.err
}

// Size implements Snapshot.
func (l *Reopening) Size() uint64 { return l.size }

// Read implements Snapshot.
func (l *Reopening) Read(ctx context.Context, p []byte, off uint64) error {
	return l.do(ctx, func(s Snapshot) error { return s.Read(ctx, p, off) })
}

// Allocation implements Snapshot.
func (l *Reopening) Allocation(ctx context.Context, off, n uint64, f func(n uint64, hole bool) bool) error {
	return l.states(ctx, f, func(s Snapshot, f func(uint64, bool) bool) error { return s.Allocation(ctx, off, n, f) })
}

// Changes implements Snapshot.
func (l *Reopening) Changes(ctx context.Context, older string, off, n uint64, f func(n uint64, changed bool) bool) error {
	return l.states(ctx, f, func(s Snapshot, f func(uint64, bool) bool) error { return s.Changes(ctx, older, off, n, f) })
}

// states passes on only the answer of an attempt that has not failed.
func (l *Reopening) states(ctx context.Context, f func(uint64, bool) bool, ask func(Snapshot, func(uint64, bool) bool) error) error {
	var all []stretch
	err := l.do(ctx, func(s Snapshot) (err error) {
		all, err = stretches(func(f func(uint64, bool) bool) error { return ask(s, f) })
		return err
	})
	for _, s := range all {
		if err != nil || !f(s.n, s.is) {
			break
		}
	}
	return err
}
