package image

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/format"
)

const (
	chunk        = 1 << 20
	chunksAtOnce = 16 // under way
	growStep     = 1 << 30
)

// BlockSize is the unit of a disk's size, in bytes.
const BlockSize = 4096

// newDisk is a disk that reads as zeroes.
type newDisk interface {
	Size() uint64
	Write(ctx context.Context, p []byte, off uint64) error
	Resize(ctx context.Context, size uint64) error
}

// copyRaw copies a raw image to a new disk. It leaves zeroes out. If the disk is too small, it grows. It returns the image's size.
func copyRaw(ctx context.Context, to newDisk, from io.Reader, copied *atomic.Uint64) (uint64, error) {
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(chunksAtOnce)
	off, err := int64(0), error(nil)
	for err == nil && gctx.Err() == nil {
		off = skipHole(from, off)
		p, n := make([]byte, chunk), 0
		n, err = readChunk(from, p)
		at, end := uint64(off), uint64(off)+uint64(n)
		if off = int64(end); to.Size() < roundUp(end) {
			if gerr := growAhead(gctx, to, at, end); gerr != nil {
				err = gerr
				break
			}
		}
		copied.Store(end)
		if p = p[:roundUp(uint64(n))]; !isZero(p) {
			g.Go(func() error { return writeData(gctx, to, p, at) })
		}
	}
	if err == io.EOF { //nolint:errorlint // an error of the disk may wrap io.EOF
		err = nil
	}
	if werr := g.Wait(); werr != nil {
		err = werr
	}
	return uint64(off), cmp.Or(context.Cause(ctx), err)
}

// growAhead makes room for a chunk, and for as many of the next chunks as a quota allows, up to growStep.
func growAhead(ctx context.Context, to newDisk, at, end uint64) error {
	for step := uint64(growStep); ; step /= 2 {
		size := max(min(at+step, format.MaxSize), end)
		err := to.Resize(ctx, roundUp(size))
		if size == end || !openapi.IsProblem(err, openapi.ProblemQuotaExceeded) {
			return err
		}
	}
}

// readChunk fills p, or returns the reader's own error. io.ReadFull would report the end of a whole image as
// io.ErrUnexpectedEOF, which is also how an HTTP body or a decompressor says that it was cut off.
func readChunk(from io.Reader, p []byte) (n int, err error) {
	for n < len(p) && err == nil {
		var some int
		some, err = from.Read(p[n:])
		n += some
	}
	return n, err
}

// writeData writes those blocks of p that are not zeroes.
func writeData(ctx context.Context, to newDisk, p []byte, off uint64) error {
	for len(p) > 0 {
		zeroes, n := isZero(p[:BlockSize]), BlockSize
		for n < len(p) && isZero(p[n:n+BlockSize]) == zeroes {
			n += BlockSize
		}
		if !zeroes {
			if err := to.Write(ctx, p[:n], off); err != nil {
				return err
			}
		}
		p, off = p[n:], off+uint64(n)
	}
	return nil
}

func isZero(p []byte) bool { return len(p) == 0 || p[0] == 0 && bytes.Equal(p[1:], p[:len(p)-1]) }

func roundUp(n uint64) uint64 { return (n + BlockSize - 1) / BlockSize * BlockSize }

// skipHole returns where the next data of a file are. A pipe has no holes.
func skipHole(from io.Reader, off int64) int64 {
	f, ok := from.(*os.File)
	if !ok {
		return off
	}
	next, err := unix.Seek(int(f.Fd()), off, unix.SEEK_DATA)
	switch {
	case err == nil:
		next = next / chunk * chunk
	case errors.Is(err, unix.ENXIO): // nothing but a hole is left
		next, err = f.Seek(0, io.SeekEnd)
	}
	if err != nil {
		return off
	}
	next = max(next, off)
	if _, err := f.Seek(next, io.SeekStart); err != nil {
		return off
	}
	return next
}
