package main

import (
	"context"
	"fmt"
	"io"
	"sync/atomic"

	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/nbd"
)

// checkSize says what is wrong if a disk of the given size is to have the image. A diff needs its exact size, else the next one would not fit.
func (im *image) checkSize(disk uint64) error {
	needs := im.diskSize()
	switch {
	case needs > disk, needs > 0 && needs < disk && im.diff != nil:
		return fmt.Errorf("%s is of a disk of %s, and the volume has %s", im.name, exactSize(int64(im.size)), exactSize(int64(disk)))
	case im.diff != nil && im.diff.Header().From != "":
		return withHint(fmt.Errorf("%s has only what has changed since snapshot %s", im.name, im.diff.Header().From),
			"begin with an export without --from")
	}
	return nil
}

// spellSize writes a size as flags take it.
func spellSize(n uint64) string {
	s := size(n)
	return s.String()
}

// target is a disk that is filled with an image.
type target interface {
	nbd.Disk
	Resize(ctx context.Context, size uint64) error
}

// copyTo copies an image to an empty disk, or applies an export to the disk. A disk that is too small grows, perhaps by more than it needs.
func (im *image) copyTo(ctx context.Context, to target, copied *atomic.Uint64) error {
	if needs := im.diskSize(); needs > to.Size() {
		if err := to.Resize(ctx, needs); err != nil {
			return err
		}
	}
	switch im.format {
	case formatDiff:
		err := applyDiff(ctx, to, im.diff, copied)
		im.check = im.diff.Check()
		return err
	case formatRaw:
		n, err := copyRaw(ctx, to, im.in, copied)
		if err == nil && n < uint64(im.size) {
			return fmt.Errorf("it has become shorter while it was read: %w", io.ErrUnexpectedEOF)
		}
		im.size = size(n)
		return err
	}
	return im.convert(ctx, to)
}

func (im *image) progress(copied uint64, v *volume.Volume) string {
	switch {
	case im.format == formatDiff:
		return humanSize(copied) + " imported"
	case im.format != formatRaw:
		return humanSize(v.Stats().Used) + " imported"
	case im.size > 0:
		return fmt.Sprintf("%s of %s imported", humanSize(copied), humanSize(im.size))
	}
	return humanSize(copied) + " imported"
}
