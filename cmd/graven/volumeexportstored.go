package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/format"
)

// pastReader is one way to read a snapshot.
type pastReader struct {
	past
	close func()
}

// lasting is a snapshot that is opened again when a request fails: its gateway may have ended, or have merged the objects that were read without it.
type lasting struct {
	open func(context.Context) (*pastReader, error)

	mu  sync.RWMutex // held for reading during requests
	now *pastReader
	err error // why there is no further reader
}

const (
	reopens     = 4 // for one request
	reopenPause = 250 * time.Millisecond
)

func (l *lasting) close() { l.now.close() }

func (l *lasting) do(ctx context.Context, request func(past) error) error {
	for i := 0; ; i++ {
		l.mu.RLock()
		r := l.now
		err := request(r)
		l.mu.RUnlock()
		if err == nil || ctx.Err() != nil || i == reopens {
			return err
		}
		if err := l.replace(ctx, r, err, i); err != nil {
			return err
		}
	}
}

// replace opens another reader, unless another request has done so.
func (l *lasting) replace(ctx context.Context, failed *pastReader, why error, attempt int) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.now != failed || l.err != nil {
		return l.err
	}
	var next *pastReader
	err := volume.ErrNoSnapshot // a new one may not be in the store's newest checkpoint yet
	for ; attempt <= reopens && errors.Is(err, volume.ErrNoSnapshot); attempt++ {
		if err = sleep(ctx, time.Duration(attempt)*reopenPause); err == nil {
			next, err = l.open(ctx)
		}
	}
	switch {
	case ctx.Err() != nil:
		l.err = context.Cause(ctx)
	case err != nil:
		l.err = withHint(fmt.Errorf("the snapshot can't be read to its end: its gateway has ended, or the volume was migrated (%w), and the store can't be used instead: %w", why, err),
			"the export is incomplete: repeat the command on the host that `graven volume show` names")
	}
	if next != nil {
		l.now.close()
		l.now = next
	}
	return l.err
}

// Size implements past.
func (l *lasting) Size() uint64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.now.Size()
}

// Read implements past.
func (l *lasting) Read(ctx context.Context, p []byte, off uint64) error {
	return l.do(ctx, func(s past) error { return s.Read(ctx, p, off) })
}

// Allocation implements past.
func (l *lasting) Allocation(ctx context.Context, off, n uint64, f func(n uint64, hole bool) bool) error {
	return l.states(ctx, f, func(s past, f func(uint64, bool) bool) error { return s.Allocation(ctx, off, n, f) })
}

// Changes implements past.
func (l *lasting) Changes(ctx context.Context, older string, off, n uint64, f func(n uint64, changed bool) bool) error {
	return l.states(ctx, f, func(s past, f func(uint64, bool) bool) error { return s.Changes(ctx, older, off, n, f) })
}

// states passes on only the answer of an attempt that has not failed.
func (l *lasting) states(ctx context.Context, f func(uint64, bool) bool, ask func(past, func(uint64, bool) bool) error) error {
	var all []stretch
	err := l.do(ctx, func(s past) (err error) {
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

// openStored reads the snapshot from the volume's store, wherever the volume is served.
func (e *exporter) openStored(ctx context.Context) (*pastReader, error) {
	v, err := findVolume(ctx, e.api, e.volume.VolumeID)
	if err != nil {
		return nil, err
	}
	store, err := e.openStore(ctx, e.api, &v)
	if err != nil {
		return nil, err
	}
	recorded := ""
	if v.Report != nil {
		recorded = v.Report.Checkpoint
	}
	id, _ := format.ParseID(v.VolumeID)
	s, err := volume.OpenStoredSnapshot(ctx, store, id, e.ids.To, recorded)
	if err != nil {
		return nil, errors.Join(err, store.Close())
	}
	r := &pastReader{past: s, close: func() { s.Close(); _ = store.Close() }} // nothing was written
	if e.from != "" && !slices.Contains(s.Older(), e.from) {                  // one that has got its name since is not older
		r.close()
		return nil, fmt.Errorf("snapshot %s was deleted", e.from)
	}
	return r, nil
}
