package server

import (
	"context"
	"fmt"
	"maps"

	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/openapi/manageops"
	"github.com/gravenio/graven/store"
)

// ResizeVolume implements openapi.StrictServerInterface.
func (s *Server) ResizeVolume(
	ctx context.Context, r openapi.ResizeVolumeRequestObject,
) (_ openapi.ResizeVolumeResponseObject, err error) {
	switch b := r.Body; {
	case b.BlockSizeBytes == 0 && b.SizeBytes == 0:
		err = invalid("size_bytes", "is required")
	case b.BlockSizeBytes != 0 && (b.SizeBytes != 0 || b.Reconnect || b.Shrink):
		err = invalid("block_size_bytes", "must be without size_bytes, shrink and reconnect")
	case b.BlockSizeBytes != 0:
		err = s.store.SetBlockSize(ctx, r.Volume, int(b.BlockSizeBytes))
	case b.Shrink:
		request := openapi.JobRequest{Kind: openapi.JobShrink, Volume: r.Volume, SizeBytes: b.SizeBytes, Reconnect: b.Reconnect}
		_, err = s.runJob(ctx, preferenceIn(ctx), request, false)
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
	return openapi.ResizeVolume204Response{}, nil
}

// UpdateVolume implements manageops.StrictServerInterface.
func (s manageOps) UpdateVolume(
	ctx context.Context, r manageops.UpdateVolumeRequestObject,
) (manageops.UpdateVolumeResponseObject, error) {
	id, err := s.once(ctx, []any{"update", r.Volume, r.Body}, s.volumeID(ctx, r.Volume), func(id string) error {
		v, err := s.store.OwnVolume(ctx, id)
		if err != nil {
			return err
		}
		if err := s.checkUpdate(v, r.Body, r.Params.IfMatch); err != nil {
			return err
		}
		return applyUpdates(s.updatesOf(ctx, v, r.Body))
	})
	if err != nil {
		return nil, err
	}
	view := s.store.View()
	now, ok := view.Volume(id)
	if !ok {
		return nil, &notFoundError{"volume", r.Volume}
	}
	return manageops.UpdateVolume200JSONResponse{
		Body:    volumeWithClones(view, &now),
		Headers: manageops.UpdateVolume200ResponseHeaders{ETag: s.etag(now.ModRevision)},
	}, nil
}

// checkUpdate refuses what can be refused before the first change.
func (s *Server) checkUpdate(v *store.Volume, b *openapi.UpdateVolumeRequest, etags *string) error {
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
	return ifMatch(s.generation(), etags, func(version *int64) error {
		if version != nil && *version != v.ModRevision {
			return fmt.Errorf("volume %s was changed: %w", v.Name, store.ErrPrecondition)
		}
		return nil
	})
}

// differs reports whether a member of a request is present, and has a new value.
func differs[T comparable](wanted, present T) bool {
	var absent T
	return wanted != absent && wanted != present
}

// update is one of the changes of UpdateVolume.
type update struct {
	what   string
	wanted bool
	apply  func() error
}

// updatesOf begins with the changes that a lack of room refuses, and ends with those after which the caller's
// path or rights may be gone.
func (s *Server) updatesOf(ctx context.Context, v *store.Volume, b *openapi.UpdateVolumeRequest) []update {
	id, block := v.VolumeID, int(b.BlockSizeBytes)
	return []update{
		{"the size", b.SizeBytes > v.SizeBytes, func() error {
			grow := openapi.JobRequest{Kind: openapi.JobGrow, Volume: id, SizeBytes: b.SizeBytes}
			_, err := s.runJob(ctx, preference{wait: preferenceIn(ctx).wait}, grow, false)
			return err
		}},
		{"the copies", b.Copies != 0 || b.Locality != nil, func() error {
			return s.store.SetCopyPolicy(ctx, id, store.CopyPolicy{Copies: int(b.Copies), Locality: b.Locality})
		}},
		{"the limits", len(b.Limits) > 0, func() error { return s.setLimits(ctx, id, mergedLimits(v.Limits, b.Limits)) }},
		{"the block size", differs(block, v.BlockSize), func() error { return s.store.SetBlockSize(ctx, id, block) }},
		{"the name", differs(b.Name, v.Name), func() error { return s.store.RenameVolume(ctx, id, b.Name) }},
		{"the owners", b.Owner != "" || b.Groups != nil, func() error {
			return s.store.SetLogOwner(ctx, v.Log.LogID, store.Ownership{Owner: b.Owner, Groups: deref(b.Groups)}, 0)
		}},
	}
}

// applyUpdates stops at the first refusal, and then says what it has changed. It does not stop for an unfinished job.
func applyUpdates(all []update) (unfinished error) {
	var changed []string
	for _, u := range all {
		if !u.wanted {
			continue
		}
		switch err := u.apply(); {
		case is[*unfinishedJobError](err):
			unfinished = err
		case err != nil && len(changed) > 0:
			return fmt.Errorf("the request has changed %s, and has stopped at %s: %w", words.List(changed), u.what, err)
		case err != nil:
			return err
		}
		changed = append(changed, u.what)
	}
	return unfinished
}

// mergedLimits applies a merge patch (RFC 7396). A burst ends with the last limit.
func mergedLimits(present store.VolumeLimits, patch map[string]any) openapi.SetVolumeLimitsRequest {
	all := decoded[map[string]any](encoded(volumeLimits(present)))
	maps.Copy(all, patch)
	to := decoded[openapi.SetVolumeLimitsRequest](encoded(all))
	if to.IOPS == 0 && to.BytesPerSecond == 0 && patch["burst_seconds"] == nil {
		to.BurstSeconds = 0
	}
	return to
}
