package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/google/uuid"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/imported"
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

// createVolume creates a volume, or returns the one that the same command has left unfinished. If that was to get an image, it is created anew.
func (a *app) createVolume(ctx context.Context, api *openapi.ClientWithResponses, fl serveFlags, req *openapi.CreateVolumeRequest) ([]byte, error) {
	create := func() ([]byte, error) {
		key := uuid.NewString()
		rsp, err := checked(api.CreateVolumeWithResponse(apiclient.Optional(ctx, "for_import"), &openapi.CreateVolumeParams{IdempotencyKey: &key}, *req))
		if err != nil {
			return nil, nameHint(volumeHint(err), req.Name)
		}
		return rsp.Body, nil
	}
	body, taken := create()
	if !openapi.IsProblem(taken, openapi.ProblemNameTaken) {
		return body, taken
	}
	c, err := a.snapshotsOf(ctx, fl, req.Name)
	if err != nil {
		return nil, taken
	}
	switch v := &c.volume; {
	case v.State == openapi.VolumeDeleting:
		return nil, withHint(taken, "its deletion has not ended: `graven volume rm %s` completes it", v.Name)
	case req.From != nil && v.ClonedFrom != nil && v.ClonedFrom.VolumeID == req.From.Volume && v.ClonedFrom.SnapshotID == req.From.Snapshot:
		if v.Report != nil || v.State != openapi.VolumeIdle {
			return nil, withHint(taken, "it is a clone of that snapshot, of %s, and ready for use; for another one, choose another name", humanSize(v.SizeBytes))
		}
		return json.Marshal(v)
	case req.ForImport && v.State == openapi.VolumeIdle && v.SnapshotCount <= 1:
		if left, err := c.wasLeftUnfilled(ctx); err != nil || !left {
			return nil, taken
		}
		note(a.err, "Volume %s was left incomplete by an interrupted command. It is deleted and created again.", v.Name)
		if err := a.deleteVolume(ctx, api, v, false); err != nil {
			return nil, volumeHint(err)
		}
		return create()
	}
	return nil, taken
}

// wasLeftUnfilled reports whether the volume was created for an import that has not ended. Only the volume itself says that for certain.
func (c *snapshots) wasLeftUnfilled(ctx context.Context) (left bool, err error) {
	if _, err := c.find(ctx, markName); err != nil && c.volume.UnfinishedImport == nil { // servers of older releases only list the mark
		return false, nil //nolint:nilerr // nothing says so
	}
	err = c.open(ctx, "", func(v *volume.Volume) error {
		u := unfinishedImport(v)
		left = u != nil && u.Kind == imported.Creates && len(v.Snapshots()) == 1
		return nil
	})
	return left, err
}

// finishImage copies an image to a new volume, and returns what the API says about that. If the copy fails, it deletes the volume.
func (a *app) finishImage(ctx context.Context, api *openapi.ClientWithResponses, fl serveFlags, made *openapi.Volume, im *image, source imageFlags) ([]byte, error) {
	i := importer{snapshots: &snapshots{app: a, fl: fl, api: api, volume: *made}, image: im, created: true, noRoomCheck: source.noRoomCheck}
	if err := i.steps(ctx); err != nil {
		if derr := a.deleteVolume(context.WithoutCancel(ctx), api, made, false); derr != nil {
			return nil, withHint(fmt.Errorf("volume %s was created, but does not have all of %s: %w; it was not deleted: %w", made.Name, im.name, err, derr),
				"delete it with `graven volume rm %s`, and repeat the command", made.Name)
		}
		return nil, withHint(fmt.Errorf("volume %s was not created: %w", made.Name, err), "%s", cmp.Or(hintFor("", err), "repeat the command, with the whole image"))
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
		next := "serve " + made.Name
		if int64(c.size) > c.from.SizeBytes {
			next = "resize " + made.Name + " " + c.size.String()
		}
		return nil, withHint(fmt.Errorf("volume %s was created, and its disk is not complete yet: %w", made.Name, err),
			"`graven volume %s` continues, and `graven volume rm %s` deletes it", next, made.Name)
	}
	rsp, err := checked(c.api.GetVolumeWithResponse(ctx, made.VolumeID))
	if err != nil {
		return nil, volumeHint(err)
	}
	*made, err = decoded[openapi.Volume](rsp.Body)
	return rsp.Body, err
}
