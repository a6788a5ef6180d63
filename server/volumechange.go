package server

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"github.com/gravenio/graven/internal/volumes/spec"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server/internal/api"
	"github.com/gravenio/graven/store"
)

// ResizeVolume implements api.StrictServerInterface.
func (s *Server) ResizeVolume(
	ctx context.Context, r api.ResizeVolumeRequestObject,
) (_ api.ResizeVolumeResponseObject, err error) {
	switch b := r.Body; {
	case b.BlockSizeBytes == 0 && b.SizeBytes == 0:
		err = invalid("size_bytes", "is required")
	case b.BlockSizeBytes != 0 && (b.SizeBytes != 0 || b.Reconnect || b.Shrink):
		err = invalid("block_size_bytes", "must be without size_bytes, shrink and reconnect")
	case b.BlockSizeBytes != 0:
		err = s.ifUnchanged(ctx, r.Volume, func(ctx context.Context, id string) error {
			return s.store.SetBlockSize(ctx, id, int(b.BlockSizeBytes))
		})
	case b.Shrink:
		request := openapi.JobRequest{Kind: openapi.JobShrink, Volume: r.Volume, SizeBytes: b.SizeBytes, Reconnect: b.Reconnect}
		_, err = s.runJob(ctx, preferenceIn(ctx), request)
	default:
		grow := s.store.ResizeVolume
		if b.Reconnect {
			grow = s.store.ResizeVolumeUnderGuest
		}
		request := openapi.JobRequest{Kind: openapi.JobGrow, Volume: r.Volume, SizeBytes: b.SizeBytes, Reconnect: b.Reconnect}
		_, err = s.once(ctx, r, s.volumeID(ctx, r.Volume), func(id string) error {
			_, err := s.stepOrJob(ctx, request, func(ctx context.Context) error { return grow(ctx, id, b.SizeBytes) })
			return err
		})
	}
	if err != nil {
		return nil, err
	}
	return api.ResizeVolume204Response{}, nil
}

// UpdateVolume implements api.StrictServerInterface.
func (s *Server) UpdateVolume(
	ctx context.Context, r api.UpdateVolumeRequestObject,
) (api.UpdateVolumeResponseObject, error) {
	id, err := s.once(ctx, []any{"update", r.Volume, r.Body}, s.volumeID(ctx, r.Volume), func(id string) error {
		b, err := s.readUpdateOptions(id, *r.Body)
		if err != nil {
			return err
		}
		if spec.ChangesLog(&b) {
			return s.updateLog(ctx, id, b, r.Params.IfMatch)
		}
		return s.update(ctx, id, &b, r.Params.IfMatch)
	})
	if err != nil {
		return nil, err
	}
	view := s.store.View()
	now, ok := view.Volume(id)
	if !ok {
		return nil, &notFoundError{"volume", r.Volume}
	}
	return api.UpdateVolume200JSONResponse{
		Body:    volumeWithClones(view, &now),
		Headers: api.UpdateVolume200ResponseHeaders{ETag: s.etag(now.ModRevision)},
	}, nil
}

// checkUpdate refuses what can be refused before the first change.
func (s *Server) checkUpdate(v *store.Volume, b *openapi.UpdateVolumeRequest) error {
	other, taken := s.store.View().Volume(b.Name)
	switch idle := v.State != store.VolumeServed && v.Publication == nil; {
	case taken && other.VolumeID != v.VolumeID:
		return fmt.Errorf("volume %s: %w", b.Name, store.ErrNameTaken)
	case !idle && (differs(b.Name, v.Name) || differs(int(b.BlockSizeBytes), v.BlockSize)):
		return fmt.Errorf("volume %s is served, so its name and block size can't change: stop its gateway first: %w",
			v.Name, store.ErrConflict)
	case b.SizeBytes != 0 && b.SizeBytes < v.SizeBytes:
		return contentErrorf(openapi.ProblemLosesData, `volume %s has %d bytes, which is more than %d: to cut off the end `+
			`of its disk, post the size with "shrink": true to /v1/volumes/%[1]s/resize`, v.Name, v.SizeBytes, b.SizeBytes)
	case b.SizeBytes > v.SizeBytes && differs(b.Owner, v.Log.Owner): // the job has the caller's rights
		return invalid("owner", "can't change together with size_bytes: send two requests")
	}
	return nil
}

// differs reports whether a member of a request is present, and has a new value.
func differs[T comparable](wanted, present T) bool {
	var absent T
	return wanted != absent && wanted != present
}

// errGrowFirst discards a transaction that was made only to find out whether it would be refused.
var errGrowFirst = errors.New("the disk must grow first")

// update changes all settings in one transaction. Growth is a job, and can't be undone. So the disk grows only after
// the store has accepted the settings on trial, and the settings change only after the job was accepted.
func (s *Server) update(ctx context.Context, id string, b *openapi.UpdateVolumeRequest, etags *string) error {
	err := s.changeVolume(ctx, id, etags, func(ctx context.Context, v *store.Volume) error {
		if err := s.checkUpdate(v, b); err != nil {
			return err
		}
		if err := s.applyUpdate(ctx, v, b); err != nil || b.SizeBytes <= v.SizeBytes {
			return err
		}
		return errGrowFirst
	})
	if !errors.Is(err, errGrowFirst) {
		return err
	}

	grow := openapi.JobRequest{Kind: openapi.JobGrow, Volume: id, SizeBytes: b.SizeBytes}
	_, outcome := s.runJob(ctx, preference{wait: preferenceIn(ctx).wait, etags: etags}, grow)
	if outcome != nil && !is[*unfinishedJobError](outcome) {
		return outcome
	}
	err = s.changeVolume(context.WithoutCancel(ctx), id, nil, func(ctx context.Context, v *store.Volume) error {
		return s.applyUpdate(ctx, v, b)
	})
	if err != nil {
		return fmt.Errorf("the request has changed only the size: %w", err)
	}
	return outcome
}

// applyUpdate changes the owners last, because the caller may lose its rights with that.
func (s *Server) applyUpdate(ctx context.Context, v *store.Volume, b *openapi.UpdateVolumeRequest) (err error) {
	id, block := v.VolumeID, int(b.BlockSizeBytes)
	if b.Copies != 0 || b.Locality != nil {
		err = s.store.SetCopyPolicy(ctx, id, store.CopyPolicy{Copies: int(b.Copies), Locality: b.Locality})
	}
	if err == nil && b.Compress != nil {
		err = s.store.SetCompress(ctx, id, *b.Compress)
	}
	if err == nil && len(b.Limits) > 0 {
		err = s.setLimits(ctx, id, mergedLimits(v.Limits, b.Limits))
	}
	protection := store.ProtectionChange{Policies: b.Policies, Together: b.Together, Claim: b.Claim}
	if b.Together != nil {
		protection.Groups = b.Groups
	}
	if err == nil && protection != (store.ProtectionChange{}) {
		err = s.store.SetProtection(ctx, id, protection)
	}
	if err == nil && differs(block, v.BlockSize) {
		err = s.store.SetBlockSize(ctx, id, block)
	}
	if err == nil && differs(b.Name, v.Name) {
		err = s.store.RenameVolume(ctx, id, b.Name)
	}
	if err == nil && (b.Owner != "" || b.Groups != nil) {
		err = s.store.SetLogOwner(ctx, v.Log.LogID, store.Ownership{Owner: b.Owner, Groups: deref(b.Groups)}, 0)
	}
	return err
}

// changeVolume is store.ChangeVolume with the ETags of If-Match.
func (s *Server) changeVolume(
	ctx context.Context, volume string, etags *string, change func(context.Context, *store.Volume) error,
) error {
	return ifMatch(s.generation(), etags, func(version *int64) error {
		return s.store.ChangeVolume(ctx, volume, written(version), change)
	})
}

// ifUnchanged makes the change of a route for one setting, unless the request has an outdated If-Match.
func (s *Server) ifUnchanged(ctx context.Context, volume string, change func(context.Context, string) error) error {
	etags := preferenceIn(ctx).etags
	if etags == nil {
		return change(ctx, volume)
	}
	return s.changeVolume(ctx, volume, etags, func(ctx context.Context, v *store.Volume) error {
		return change(ctx, v.VolumeID)
	})
}

// mergedLimits applies a merge patch (RFC 7396). A burst and a lock end with the last limit.
func mergedLimits(present store.VolumeLimits, patch map[string]any) openapi.SetVolumeLimitsRequest {
	all := decoded[map[string]any](encoded(volumeLimits(present)))
	maps.Copy(all, patch)
	to := decoded[openapi.SetVolumeLimitsRequest](encoded(all))
	if to.IOPS == 0 && to.BytesPerSecond == 0 && patch["burst_seconds"] == nil {
		to.BurstSeconds = 0
	}
	if to.IOPS == 0 && to.BytesPerSecond == 0 && patch["locked"] == nil {
		to.Locked = false
	}
	return to
}
