package image

import (
	"cmp"
	"context"
	"errors"
	"io"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/gravenio/graven/volume/manage/internal/rbddiff"
)

// changedDisk is a disk to which a diff is applied.
type changedDisk interface {
	Write(ctx context.Context, p []byte, off uint64) error
	Zero(ctx context.Context, off, n uint64) error
}

// applyDiff makes the changes that a diff has, several at a time: they don't overlap.
func applyDiff(ctx context.Context, to changedDisk, from *rbddiff.Reader, copied *atomic.Uint64) error {
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(chunksAtOnce)
	err := eachChange(from, func(p rbddiff.Part, data []byte) error {
		copied.Add(uint64(len(data)))
		g.Go(func() error {
			if p.Zero {
				return to.Zero(gctx, p.Off, p.Len)
			}
			return to.Write(gctx, data, p.Off)
		})
		return gctx.Err()
	})
	if werr := g.Wait(); werr != nil {
		err = werr
	}
	return cmp.Or(context.Cause(ctx), err)
}

// eachChange calls f for the parts of a diff. Of a part with data, it passes up to 1 MiB at a time, which f may keep.
func eachChange(from *rbddiff.Reader, f func(p rbddiff.Part, data []byte) error) error {
	for {
		p, err := from.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil && p.Zero && p.Len > 0 {
			err = f(p, nil)
		}
		for end := p.Off + p.Len; err == nil && !p.Zero && p.Off < end; p.Off += p.Len {
			p.Len = min(end-p.Off, chunk-p.Off%chunk)
			data := make([]byte, p.Len)
			if _, err = io.ReadFull(from, data); err == nil {
				err = f(p, data)
			}
		}
		if err != nil {
			return err
		}
	}
}
