package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync/atomic"
	"syscall"

	"golang.org/x/sync/errgroup"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/volume/objects"
)

// errFull differs from objects.ErrFull, which callers take for the state of the volume's store.
var errFull = errors.New("the target is full")

// attempts is how often a request is sent. A run of hours should outlast a busy server.
const attempts = 4

// failed names the target in an error of its store. It drops the causes: a job must not take the target's outage
// for the cluster's, and wait for its end.
func (t *Target) failed(err error) error {
	if err == nil {
		return nil
	}
	named := fmt.Errorf("target %s: %s", t.Name, err.Error())
	switch {
	case errors.Is(err, objects.ErrNotExist):
		return fault.Mark(fault.Mark(named, objects.ErrNotExist), ErrDamaged)
	case errors.Is(err, objects.ErrUnreadable):
		return fault.Mark(named, ErrDamaged)
	case errors.Is(err, objects.ErrFull):
		return fault.WithHint(fault.Mark(named, errFull),
			"give the target more room, or delete backups with `graven backup rm`")
	case errors.Is(err, syscall.EROFS), errors.Is(err, fs.ErrPermission):
		return fault.WithHint(named, "an agent must own the folder, and its unit must name it in ReadWritePaths")
	}
	return named
}

// repeat sends a request again after an error that may pass.
func (t *Target) repeat(ctx context.Context, request func() error) error {
	lasting := []error{
		objects.ErrNotExist, objects.ErrUnreadable, objects.ErrFull, fs.ErrPermission, syscall.EROFS, errHangs,
	}
	for n := 1; ; n++ {
		err := request()
		lasts := slices.ContainsFunc(lasting, func(kind error) bool { return errors.Is(err, kind) })
		if err == nil || lasts || n == attempts || wait.Sleep(ctx, t.pause<<(n-1)) != nil {
			return t.failed(err)
		}
	}
}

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
