package volume

import (
	"context"
	"fmt"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/layout"
)

func checkSize(size uint64) error {
	if size == 0 || size%block != 0 || size > format.MaxSize {
		return fmt.Errorf("volume: its size is %d bytes, must be a multiple of %d up to %d", size, block, uint64(format.MaxSize))
	}
	return nil
}

// Grow enlarges the disk, which may be in use. The new range reads as zeroes.
func (v *Volume) Grow(ctx context.Context, size uint64) error {
	if err := checkSize(size); err != nil {
		return err
	}
	if v.Size() < size {
		if err := v.checkpoints.runUntil(ctx, func() *layout.Merge { return v.state.layout.GrowMerge(size) }, (*layout.Merge).Resizes); err != nil {
			return err
		}
	}
	if now := v.Size(); now > size {
		return fmt.Errorf("volume: it has %d bytes, and can only grow while it is used", now)
	}
	return nil
}

// Resize changes the size of the disk. For a larger size, it is [Volume.Grow]. Shrinking discards
// the data beyond the new end. Nothing may use the disk during a shrink, and the volume accepts no
// writes afterwards: close it.
func (v *Volume) Resize(ctx context.Context, size uint64) error {
	now := v.Size()
	if err := checkSize(size); err != nil {
		return err
	}
	if size >= now {
		return v.Grow(ctx, size)
	}
	if err := v.Discard(ctx, size, now-size); err != nil {
		return err
	}
	v.state.mu.Lock()
	v.state.closed = true
	v.state.mu.Unlock()
	ctx, stop := v.unlessFull(ctx)
	defer stop()
	if err := v.pack(ctx); err != nil {
		return err
	}
	return v.checkpoints.runUntil(ctx, func() *layout.Merge { return v.state.layout.ShrinkMerge(size) }, (*layout.Merge).Resizes)
}
