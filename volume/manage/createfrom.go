package manage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/imported"
	"github.com/gravenio/graven/internal/volumes/spec"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/gateway"
	"github.com/gravenio/graven/volume/manage/internal/image"
)

// clone creates a clone, and makes its disk at once, so that the clone can be served whatever
// becomes of the snapshot.
func (c *creation) clone(ctx context.Context) error {
	origin, err := findTarget(ctx, c.Cluster, c.o.From.Volume)
	if err != nil {
		return err
	}
	from, err := origin.findSnapshot(ctx, c.o.From.Snapshot)
	if err != nil {
		return err
	}
	size := c.o.Size
	if size > 0 && size < from.SizeBytes {
		return fault.Invalidf("--size is %s, and the snapshot has %s: a clone can't begin smaller", words.Size(size), words.Size(from.SizeBytes))
	}
	c.request.From = &openapi.SnapshotOf{Volume: origin.volume.VolumeID, Snapshot: from.SnapshotID}
	if err := c.record(ctx); err != nil {
		return err
	}
	rules := spec.Spec{Placement: origin.volume.Log.Placement}
	if unmet := spec.Unmet(rules, spec.OfVolume(&c.made)); len(unmet) > 0 {
		c.Feedback.Infof("A clone inherits no placement rules. `graven volume set %s %s` gives it those of %s.",
			c.made.Name, strings.Join(unmet, " "), origin.volume.Name)
	}
	return c.makeClone(ctx, origin.volume.Name, from.SizeBytes)
}

// makeClone makes the disk of a clone whose snapshot has a size.
func (c *creation) makeClone(ctx context.Context, origin string, begins int64) error {
	size := c.o.Size
	var err error
	if c.o.holdOnly && size <= begins {
		err = c.AwaitHold(ctx, c.made.VolumeID)
	} else {
		err = (&target{Cluster: c.Cluster, volume: c.made}).open(ctx, "", func(v *volume.Volume) error {
			if uint64(size) > v.Size() {
				return quotaDisk{v, c.API, c.made.VolumeID}.Resize(ctx, uint64(size))
			}
			return nil
		})
	}
	switch name := c.made.Name; {
	case isOverQuota(err):
		err = fmt.Errorf("volume %s was not created: %w", name, err)
		return errors.Join(err, deleteVolume(context.WithoutCancel(ctx), c.Cluster, &c.made, false))
	case errors.Is(err, gateway.ErrNeverHeld):
		err = fault.WithHint(fmt.Errorf("volume %s was not created: %w", name, err), "`graven volume snapshot ls %s` lists the snapshots", origin)
		return errors.Join(err, deleteVolume(context.WithoutCancel(ctx), c.Cluster, &c.made, false))
	case err != nil:
		next := "serve " + name
		if size > begins {
			next = "resize " + name + " " + words.FlagSize(size)
		}
		return fault.WithHint(fmt.Errorf("volume %s was created, and its disk is not complete yet: %w", name, err),
			"`graven volume %s` continues, and `graven volume rm %s` deletes it", next, name)
	}
	return c.reload(ctx)
}

// fromImage creates a volume, and copies an image to it. If the copy fails, it deletes the volume.
func (c *creation) fromImage(ctx context.Context) error {
	im, err := c.o.Image.open(ctx, c.Cluster, "graven volume create "+c.request.Name+" --from -")
	if err != nil {
		return err
	}
	defer func() { _ = im.Close() }() // it was only read
	size := c.o.Size
	if size == 0 { // an image of unknown size makes its disk grow
		size = int64(max(im.DiskSize(), image.BlockSize))
	} else if err := im.CheckSize(uint64(size)); err != nil {
		return fault.Infer(err, ErrInvalid)
	}
	c.request.ForImport, c.request.BlockSizeBytes = true, cmp.Or(c.request.BlockSizeBytes, im.BlockSize)
	if err := c.inStore(ctx, size); err != nil {
		return err
	}
	i := importer{target: &target{Cluster: c.Cluster, volume: c.made}, image: im, created: true, noRoomCheck: c.o.Image.NoSpaceCheck}
	i.to = c.o.Image.to
	if err := i.steps(ctx); err != nil {
		name := c.made.Name
		if derr := deleteVolume(context.WithoutCancel(ctx), c.Cluster, &c.made, false); derr != nil {
			return fault.WithHint(fmt.Errorf("volume %s was created, but does not have all of %s: %w; it was not deleted: %w", name, im.Name, err, derr),
				"delete it with `graven volume rm %s`, and repeat the command", name)
		}
		if err = fmt.Errorf("volume %s was not created: %w", name, err); i.isOfBackup() {
			return err
		}
		return fault.DefaultHint(err, "repeat the command, with the whole image")
	}
	if c.request.BlockSizeBytes == 0 && im.BlockSize != 0 { // only the copy has told
		if err := setBlockSize(ctx, c.Cluster, &c.made, im.BlockSize); err != nil {
			return fault.WithHint(fmt.Errorf("volume %s has the data, but not their block size: %w", c.made.Name, err),
				"run `graven volume set %s --block-size %d`", c.made.Name, im.BlockSize)
		}
		c.Describe(ctx, &c.made)
	}
	warnOfBlockSize(c.Cluster, &c.made, im)
	return c.reload(ctx)
}

// wasLeftUnfilled reports whether the volume was created for an import that has not ended. Only the volume itself says that for certain.
func (c *target) wasLeftUnfilled(ctx context.Context) (left bool, err error) {
	if _, err := c.findSnapshot(ctx, gateway.MarkName); err != nil && c.volume.UnfinishedImport == nil {
		return false, nil //nolint:nilerr // nothing says so
	}
	err = c.open(ctx, "", func(v *volume.Volume) error {
		u := gateway.UnfinishedImport(v)
		left = u != nil && u.Kind == imported.Creates && len(v.Snapshots()) == 1
		return nil
	})
	return left, err
}
