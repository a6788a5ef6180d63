package main

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/gravenio/graven/volume"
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

// fillVolume copies an image to a volume that has just been created, and that no gateway serves. A disk that is too small grows.
func (a *app) fillVolume(ctx context.Context, by way, name string, im *image) error {
	c, err := a.snapshotsOf(ctx, serveFlags{replaceAfter: defaultReplaceAfter, way: by}, name)
	if err == nil {
		err = c.open(ctx, "", func(v *volume.Volume) error {
			var copied atomic.Uint64
			return c.fill(ctx, v, im, &copied)
		})
	}
	if err != nil {
		return withHint(fmt.Errorf("volume %s was created, but does not have all of %s: %w", name, im.name, err),
			"delete it with `graven volume rm %s`, and repeat the command", name)
	}
	return nil
}

// fill copies an image to an empty disk, or applies a diff to the disk, and takes the snapshot that the diff names.
func (c *snapshots) fill(ctx context.Context, v *volume.Volume, im *image, copied *atomic.Uint64) error {
	if needs := im.diskSize(); needs > v.Size() {
		if err := v.Resize(ctx, needs); err != nil {
			return err
		}
	}
	stop := c.showCopying(func() string { return im.progress(copied.Load(), v) })
	defer stop()
	switch im.format {
	case formatDiff:
		if err := applyDiff(ctx, v, im.diff, copied); err != nil {
			return fmt.Errorf("import %s: %w", im.name, err)
		}
		return c.takeNamed(ctx, v, im.diff.Header().To)
	case formatRaw:
		return im.fillRaw(ctx, v, copied)
	}
	return im.convert(ctx, v)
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

// fillRaw copies a raw image. If the disk has grown with one whose size was not known, it gets that size at the end.
func (im *image) fillRaw(ctx context.Context, v *volume.Volume, copied *atomic.Uint64) error {
	before := v.Size()
	n, err := copyRaw(ctx, v, im.in, copied)
	if err != nil {
		return fmt.Errorf("import %s: %w", im.name, err)
	}
	im.size = size(n)
	return v.Resize(ctx, max(before, roundUp(n)))
}
