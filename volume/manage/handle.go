package manage

import (
	"context"
	"fmt"
	"sync"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/volume/manage/internal/image"
)

// The units of requests, in bytes.
const (
	// SectorSize is the smallest unit of attached disks. ReadAt and WriteAt take any byte range.
	SectorSize = 512
	// BlockSize is the unit of discards, of changes between snapshots, and of a disk's size.
	BlockSize = image.BlockSize
)

// handle is what a Volume and a Snapshot share: requests that end when the handle does.
type handle struct {
	life     context.Context //nolint:containedctx // io.ReaderAt has no context
	end      context.CancelCauseFunc
	requests sync.RWMutex // held for reading during a request
}

func (h *handle) init(ctx context.Context) {
	h.life, h.end = context.WithCancelCause(context.WithoutCancel(ctx))
}

// do runs a request until ctx or the handle ends.
func (h *handle) do(ctx context.Context, request func(context.Context) error) (err error) {
	h.requests.RLock()
	defer h.requests.RUnlock()
	if h.life.Err() != nil {
		return context.Cause(h.life)
	}
	if ctx.Err() != nil {
		return fault.Mark(context.Cause(ctx), ctx.Err())
	}
	if ctx != h.life {
		var cancel context.CancelFunc
		ctx, cancel = context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(h.life, cancel)()
	}
	if err = request(ctx); err != nil && h.life.Err() != nil {
		return context.Cause(h.life)
	}
	classify(ctx, &err)
	return err
}

// close ends all requests, and waits for them.
func (h *handle) close(what string) {
	h.end(fault.Mark(fmt.Errorf("%s is closed", what), ErrClosed))
	h.requests.Lock()
	defer h.requests.Unlock()
}

// checkRange returns an error unless a range consists of whole units within a disk.
func checkRange(off, n, unit, size int64) error {
	switch {
	case off < 0 || n < 0 || off > size || n > size-off:
		return fault.Mark(fmt.Errorf("%d bytes at offset %d are not within the disk of %d bytes", n, off, size), ErrRange)
	case off%unit != 0 || n%unit != 0:
		return fault.Mark(fmt.Errorf("%d bytes at offset %d: length and offset must be multiples of %d", n, off, unit), ErrUnaligned)
	}
	return nil
}

// transferred returns the results of io.ReaderAt and io.WriterAt.
func transferred(p []byte, err error) (int, error) {
	if err != nil {
		return 0, err
	}
	return len(p), nil
}
