package move

import (
	"context"
	"sync"
	"time"

	"github.com/gravenio/graven/volume/objects"
)

// openEvery is the least time between attempts to open a store.
const openEvery = 2 * time.Second

// later is a store that could not be opened when the volume was.
type later struct {
	open func(context.Context) (objects.Store, error)

	mu    sync.Mutex // also held while the store is being opened
	store objects.Store
	err   error
	tried time.Time
}

// Later returns a store that is opened when it can be reached. Until then, all requests fail with the error of the last attempt, first with why.
func Later(why error, open func(context.Context) (objects.Store, error)) objects.Store {
	return &later{open: open, err: why, tried: time.Now()}
}

func (l *later) reach(ctx context.Context) (objects.Store, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.store == nil && time.Since(l.tried) >= openEvery {
		l.store, l.err = l.open(ctx)
		l.tried = time.Now()
	}
	return l.store, l.err
}

func (l *later) do(ctx context.Context, f func(objects.Store) error) error {
	s, err := l.reach(ctx)
	if err != nil {
		return err
	}
	return f(s)
}

func (l *later) Put(ctx context.Context, name string, b []byte) error {
	return l.do(ctx, func(s objects.Store) error { return s.Put(ctx, name, b) })
}

func (l *later) Get(ctx context.Context, name string, off int64, p []byte) error {
	return l.do(ctx, func(s objects.Store) error { return s.Get(ctx, name, off, p) })
}

func (l *later) Tail(ctx context.Context, name string, most int64) (b []byte, err error) {
	err = l.do(ctx, func(s objects.Store) (err error) {
		b, err = s.Tail(ctx, name, most)
		return err
	})
	return b, err
}

func (l *later) Delete(ctx context.Context, name string) error {
	return l.do(ctx, func(s objects.Store) error { return s.Delete(ctx, name) })
}

func (l *later) List(ctx context.Context, prefix string, visit func(name string, size int64) error) error {
	return l.do(ctx, func(s objects.Store) error { return s.List(ctx, prefix, visit) })
}

// Stores implements [objects.Joined].
func (l *later) Stores() []objects.Store {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.store == nil {
		return nil
	}
	return []objects.Store{l.store}
}

func (l *later) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.store == nil {
		return nil
	}
	return l.store.Close()
}
