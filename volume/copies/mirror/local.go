package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/internal/files/aio"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/volume/objects"
	"github.com/gravenio/graven/volume/objects/gather"
)

// local reads a copy in its folder on this host. The system can't interrupt a read while the disk hangs. So reads are done apart, and left behind when their
// time is over. Only clients' reads from a fast disk are not, since they would take a fifth longer. While one of them hangs, the others read other copies.
type local struct {
	*objects.Folder
	dir      string
	log      *slog.Logger
	patience time.Duration // for long reads
	closed   chan struct{}

	running [2]atomic.Int64 // reads, by whether the turn in which they began is odd
	turn    atomic.Uint64
	hanging atomic.Bool
	speed   diskSpeed
	buffers aio.Pool
}

// errHangs means that a read was left behind.
var errHangs = errors.New("the disk does not answer")

func newLocal(f *objects.Folder, dir string, o *Options) *local {
	l := &local{Folder: f, dir: dir, log: o.Logger, patience: o.Patience, closed: make(chan struct{}), buffers: aio.Pool{Size: apartPiece}}
	go l.watch(cmp.Or(o.folders, new(atomic.Int64)))
	return l
}

// watch finds reads that last for more than a turn. It also keeps the open files within this folder's share.
func (l *local) watch(folders *atomic.Int64) {
	folders.Add(1)
	defer folders.Add(-1)
	for known := int64(1); ; {
		if n := folders.Load(); n != known {
			known = n
			l.ShareFiles(int(n))
		}
		select {
		case <-wait.Beat(soon):
		case <-l.closed:
			return
		}
		now := l.turn.Load()
		hangs := l.running[(now+1)%2].Load() > 0 // since the turn before
		if !hangs {
			l.turn.Store(now + 1)
		}
		hangs = hangs || l.Hangs()
		switch before := l.hanging.Swap(hangs); {
		case hangs && !before:
			l.log.Warn("a disk on this host does not answer; other copies of the volume are read until it does", "dir", l.dir)
		case before && !hangs:
			l.log.Info("the disk on this host answers again", "dir", l.dir)
		}
	}
}

// hangs reports whether a read has lasted for long, and has not ended.
func (l *local) hangs() bool { return l.hanging.Load() || l.Hangs() }

// begin counts a read. The caller subtracts it again.
func (l *local) begin() *atomic.Int64 {
	n := &l.running[l.turn.Load()%2]
	n.Add(1)
	return n
}

// Get implements [objects.Store].
func (l *local) Get(ctx context.Context, name string, off int64, p []byte) error {
	if !objects.IsInBackground(ctx) && !l.speed.isSlow() {
		defer l.begin().Add(-1)
		return l.get(ctx, name, off, p)
	}
	limit := soon
	if len(p) > quickRead {
		limit = l.patience
	}
	for ; len(p) > apartPiece; off, p = off+apartPiece, p[apartPiece:] {
		if err := l.getApart(ctx, limit, name, off, p[:apartPiece]); err != nil {
			return err
		}
	}
	return l.getApart(ctx, limit, name, off, p)
}

// apartPiece is the most bytes that getApart reads.
const apartPiece = 1 << 20

// getApart reads through a buffer, because p may be used for something else when the read ends.
func (l *local) getApart(ctx context.Context, limit time.Duration, name string, off int64, p []byte) error {
	var buf *aio.Buffer
	pooled := len(p) >= apartPiece/8
	if pooled {
		buf = l.buffers.Get()
	} else {
		buf = &aio.Buffer{Bytes: make([]byte, len(p))}
	}
	b, err := l.apart(ctx, limit, func() ([]byte, error) {
		defer runtime.KeepAlive(buf) // also if the read is left behind
		return buf.Bytes[:len(p)], l.get(ctx, name, off, buf.Bytes[:len(p)])
	})
	if copy(p, b); pooled && b != nil {
		l.buffers.Put(buf)
	}
	return err
}

// Fetch implements [objects.Fetcher]. Reads from a slow disk must not wait for each other, so they don't count as begun.
func (l *local) Fetch(name string, off int64, p []byte) objects.Fetched {
	got := l.Folder.Fetch(name, off, p)
	if got == objects.Begun && (l.hangs() || l.speed.isSlow()) {
		return objects.NotBegun
	}
	return got
}

// Gather reads scattered parts. It leaves a slow disk to Get, because opening an object may then wait.
func (l *local) Gather(ctx context.Context, parts []*gather.Part) {
	if l.hangs() || l.speed.isSlow() {
		return
	}
	defer l.begin().Add(-1)
	_ = l.speed.measure(apartPiece, func() error { // so that short reads beside it don't count as slow
		l.Folder.Gather(ctx, parts)
		return nil
	})
}

// get reads, and notes how long that takes.
func (l *local) get(ctx context.Context, name string, off int64, p []byte) error {
	return l.speed.measure(len(p), func() error { return l.Folder.Get(ctx, name, off, p) })
}

// Tail implements [objects.Store].
func (l *local) Tail(ctx context.Context, name string, most int64) ([]byte, error) {
	return l.apart(ctx, l.patience, func() ([]byte, error) { return l.Folder.Tail(ctx, name, most) })
}

// apart reads in another goroutine, and leaves that behind at the limit.
func (l *local) apart(ctx context.Context, limit time.Duration, read func() ([]byte, error)) ([]byte, error) {
	type result struct {
		b   []byte
		err error
	}
	done := make(chan result, 1)
	running := l.begin()
	go func() {
		defer running.Add(-1)
		b, err := read()
		done <- result{b, err}
	}()
	over := time.NewTimer(limit)
	defer over.Stop()
	select {
	case r := <-done:
		return r.b, r.err
	case <-over.C:
		return nil, fmt.Errorf("%s: %w", l.dir, errHangs)
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// Close implements [objects.Store]. It does not wait for reads. Call it once.
func (l *local) Close() error {
	close(l.closed)
	return l.Folder.Close()
}
