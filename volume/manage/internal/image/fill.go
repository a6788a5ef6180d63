package image

import (
	"context"
	"fmt"
	"io"
	"sync/atomic"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/volume/frontend/nbd"
	"github.com/gravenio/graven/volume/manage/internal/diskimage"
)

// Disk is a disk that is filled with an image.
type Disk interface {
	nbd.Disk
	Resize(ctx context.Context, size uint64) error
}

// CheckSize returns an error if a new disk of this size can't have the image. An export needs its
// exact size, or the next increment would not fit.
func (im *Image) CheckSize(disk uint64) error {
	needs := im.DiskSize()
	switch {
	case needs > disk, needs > 0 && needs < disk && im.Diff != nil:
		err := fmt.Errorf("%s is of a disk of %s, and the volume has %s", im.Name, words.ExactSize(int64(im.Size)), words.ExactSize(int64(disk)))
		if needs > disk {
			err = fault.Mark(err, ErrTooLarge)
		}
		return err
	case im.Diff != nil && im.Diff.Header().From != "":
		return fault.WithHint(fmt.Errorf("%s has only what has changed since snapshot %s", im.Name, im.Diff.Header().From),
			"begin with an export without --from")
	}
	return nil
}

// CopyTo copies an image to an empty disk, or applies an export to the disk. A disk that is too small grows, perhaps by more than it needs.
func (im *Image) CopyTo(ctx context.Context, to Disk, copied *atomic.Uint64) error {
	if needs := im.DiskSize(); needs > to.Size() {
		if err := to.Resize(ctx, needs); err != nil {
			return err
		}
	}
	switch im.Format {
	case FormatDiff:
		err := applyDiff(ctx, to, im.Diff, copied)
		im.Check, im.BlockSize = im.Diff.Check(), im.Diff.BlockSize()
		return err
	case FormatRaw:
		n, err := copyRaw(ctx, to, im.in, copied)
		if err == nil && n < im.Size {
			return fmt.Errorf("it has become shorter while it was read: %w", io.ErrUnexpectedEOF)
		}
		if im.Size = n; err != nil {
			return err
		}
		return im.dropFooter(ctx, to)
	}
	return im.convert(ctx, to)
}

// dropFooter removes what was copied with a raw image, and is no part of its disk.
func (im *Image) dropFooter(ctx context.Context, to Disk) error {
	if im.stream != nil && im.begin != nil {
		im.end = diskimage.IdentifyEnd(im.stream.last, int64(im.Size))
	}
	if im.end.Footer == 0 {
		return nil
	}
	im.Size -= im.end.Footer
	return to.Zero(ctx, im.Size, im.end.Footer)
}

// InferBlockSize sets an unknown BlockSize by the partition table of the filled disk.
func (im *Image) InferBlockSize(ctx context.Context, filled Disk) {
	begin := make([]byte, 2*BlockSize)
	if im.BlockSize == 0 && im.Header().From == "" && filled.Size() > BlockSize && filled.Read(ctx, begin, 0) == nil && diskimage.NeedsLargeSectors(begin) {
		im.BlockSize = BlockSize
	}
}
