package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
)

// parseSource reads what --from names: a snapshot, as VOLUME@SNAPSHOT.
func parseSource(text string) (snapshotName, error) {
	n, err := parseSnapshotName(text)
	if err != nil {
		err = usagef("--from: there is no file %s, and %s", text, err)
	}
	return n, err
}

// isImage reports whether --from names an image and not a snapshot.
func isImage(from string) bool {
	if from == "-" {
		return true
	}
	if _, err := parseSnapshotName(from); err == nil || from == "" {
		return false
	}
	info, err := os.Stat(from)
	return err == nil && !info.IsDir() || strings.Contains(from, "/")
}

// newSize returns the size of a new disk that is to have the image, if the user wants one of a size, or 0. An image whose size is not known makes
// its disk grow.
func (im *image) newSize(wanted size) (size, error) {
	if wanted == 0 {
		return size(max(im.diskSize(), imageBlock)), nil
	}
	return wanted, im.checkSize(uint64(wanted))
}

// finishImage copies an image to a new volume, and returns what the API says about that.
func (a *app) finishImage(ctx context.Context, api *openapi.ClientWithResponses, by way, made *openapi.Volume, im *image) ([]byte, error) {
	if err := a.fillVolume(ctx, by, made.Name, im); err != nil {
		return nil, err
	}
	rsp, err := checked(api.GetVolumeWithResponse(ctx, made.VolumeID))
	if err != nil {
		return nil, volumeHint(err)
	}
	*made, err = decoded[openapi.Volume](rsp.Body)
	return rsp.Body, err
}

// cloning is the creation of a volume whose disk begins as a snapshot.
type cloning struct {
	*snapshots // of the other volume
	from       *openapi.Snapshot
	size       size // of the new disk; 0 for that of the snapshot
}

func (a *app) newCloning(ctx context.Context, fl serveFlags, from string, bytes size) (*cloning, error) {
	n, err := parseSource(from)
	if err != nil {
		return nil, err
	}
	c, err := a.snapshotsOf(ctx, fl, n.volume)
	if err != nil {
		return nil, err
	}
	s, err := c.find(ctx, n.snapshot)
	if err != nil {
		return nil, err
	}
	if bytes > 0 && int64(bytes) < s.SizeBytes {
		return nil, usagef("--size is %s, and the snapshot has %s: a clone can't begin smaller", humanSize(bytes), humanSize(s.SizeBytes))
	}
	return &cloning{c, s, bytes}, nil
}

func (c *cloning) request() *openapi.SnapshotOf {
	return &openapi.SnapshotOf{Volume: c.volume.VolumeID, Snapshot: c.from.SnapshotID}
}

// finish makes the disk of the new volume, so that it can be served whatever becomes of the snapshot, and returns what the API says about it.
func (c *cloning) finish(ctx context.Context, made *openapi.Volume) ([]byte, error) {
	clone := &snapshots{app: c.app, fl: c.fl, api: c.api, volume: *made}
	err := clone.open(ctx, "", func(v *volume.Volume) error {
		if uint64(c.size) > v.Size() {
			return v.Resize(ctx, uint64(c.size))
		}
		return nil
	})
	if errors.Is(err, errNeverHeld) {
		err = withHint(fmt.Errorf("volume %s was not created: %w", made.Name, err), "`graven volume snapshot ls %s` lists the snapshots", c.volume.Name)
		return nil, errors.Join(err, c.deleteVolume(context.WithoutCancel(ctx), c.api, made, false))
	}
	if err != nil {
		return nil, withHint(fmt.Errorf("volume %s was created, and its disk is not complete yet: %w", made.Name, err),
			"`graven volume serve %s` goes on, and `graven volume rm %s` deletes it", made.Name, made.Name)
	}
	rsp, err := checked(c.api.GetVolumeWithResponse(ctx, made.VolumeID))
	if err != nil {
		return nil, volumeHint(err)
	}
	*made, err = decoded[openapi.Volume](rsp.Body)
	return rsp.Body, err
}
