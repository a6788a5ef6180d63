package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/volume/objects"
)

// errFull differs from objects.ErrFull, which callers take for the state of the volume's store.
var errFull = errors.New("the target is full")

const (
	// attempts is how often a request is sent at least.
	attempts = 4
)

// failed names the target in an error of its store, and gives the error a kind. It drops the causes: a job must not
// take the target's outage for the cluster's.
func (t *Target) failed(err error) error {
	if err == nil {
		return nil
	}
	named := fmt.Errorf("target %s: %s", t.Name, err.Error())
	switch {
	case errors.Is(err, objects.ErrNotExist):
		return fault.Mark(fault.Mark(named, objects.ErrNotExist), ErrDamaged)
	case errors.Is(err, objects.ErrUnreadable), errors.Is(err, objects.ErrArchived), errors.Is(err, objects.ErrShort):
		return fault.Mark(named, ErrDamaged)
	case errors.Is(err, objects.ErrFull):
		return fault.WithHint(fault.Mark(named, errFull),
			"give the target more room, or delete backups with `graven backup rm`")
	case errors.Is(err, syscall.EROFS), errors.Is(err, fs.ErrPermission):
		return fault.WithHint(fault.Mark(named, ErrDenied),
			"give the folder to the agents' user, and as root "+repeatInit+"; the agent's unit must name the folder "+
				"in ReadWritePaths", t.Name)
	case errors.Is(err, objects.ErrDenied), errors.Is(err, objects.ErrForeign), errors.Is(err, objects.ErrRefused),
		errors.Is(err, syscall.ENOTDIR), errors.Is(err, syscall.EISDIR):
		return fault.Mark(named, ErrDenied)
	}
	return fault.Mark(named, ErrOutage)
}

// repeat sends a request again after an error that may pass.
func (t *Target) repeat(ctx context.Context, request func() error) error {
	defer t.outage.Store(nil)
	pauses := wait.Backoff(t.pause, 8*t.pause)
	for n, begun := 1, time.Now(); ; n++ {
		cause := request()
		err := t.failed(cause)
		if !errors.Is(err, ErrOutage) || errors.Is(cause, errHangs) {
			return err
		}
		if n >= attempts && time.Since(begun) >= t.Outlast {
			return err
		}

		t.outage.Store(&err)
		if wait.Sleep(ctx, pauses.NextBackOff()) != nil {
			return err
		}
	}
}

// Outage returns the error after which a request is being repeated, or nil.
func (t *Target) Outage() error { return *cmp.Or(t.outage.Load(), new(error)) }

func (t *Target) put(ctx context.Context, name string, b []byte) error {
	return t.repeat(ctx, func() error { return t.store.Put(ctx, name, b) })
}

// get returns a whole object. Unlike Get, Tail never finds a deleted file in a folder's cache.
func (t *Target) get(ctx context.Context, name string, most int64) (b []byte, err error) {
	err = t.repeat(ctx, func() (err error) {
		b, err = t.store.Tail(ctx, name, most)
		return err
	})
	return b, err
}

// remove deletes objects in order. It leaves their old versions to the bucket's lifecycle rule: they may be locked.
func (t *Target) remove(ctx context.Context, names ...string) error {
	for _, name := range names {
		if err := t.repeat(ctx, func() error { return t.store.Delete(ctx, name) }); err != nil {
			return err
		}
	}
	return nil
}

// inParallel passes the items to several workers, until one fails. It calls newWorker once for each worker.
func inParallel[T any](ctx context.Context, n int, items []T, newWorker func() func(context.Context, T) error) error {
	g, ctx := errgroup.WithContext(ctx)
	var taken atomic.Int64
	for range min(n, len(items)) {
		g.Go(func() error {
			work := newWorker()
			for i := taken.Add(1); i <= int64(len(items)); i = taken.Add(1) {
				if err := cmp.Or(work(ctx, items[i-1]), context.Cause(ctx)); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return g.Wait()
}

// each is inParallel for small requests.
func each[T any](ctx context.Context, items []T, work func(context.Context, T) error) error {
	return inParallel(ctx, requestsAtOnce, items, func() func(context.Context, T) error { return work })
}
