package server

import (
	"context"
	"fmt"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/openapi/resourceops"
	"github.com/gravenio/graven/store"
)

// resourceOps implements the operations of package resourceops.
type resourceOps struct{ *Server }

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
		_, err = s.stepOrJob(ctx, request, func(ctx context.Context) error { return grow(ctx, r.Volume, b.SizeBytes) })
	}
	if err != nil {
		return nil, err
	}
	return openapi.ResizeVolume204Response{}, nil
}

// UpdateVolume implements resourceops.StrictServerInterface.
func (s resourceOps) UpdateVolume(
	ctx context.Context, r resourceops.UpdateVolumeRequestObject,
) (resourceops.UpdateVolumeResponseObject, error) {
	v, err := s.store.OwnVolume(ctx, r.Volume)
	if err != nil {
		return nil, err
	}
	if err := s.checkUpdate(v, r.Body, r.Params.IfMatch); err != nil {
		return nil, err
	}
	if err := s.updateRecords(ctx, v, r.Body); err != nil {
		return nil, err
	}
	if size := r.Body.SizeBytes; size > v.SizeBytes {
		grow := openapi.JobRequest{Kind: openapi.JobGrow, Volume: v.VolumeID, SizeBytes: size}
		if _, err := s.runJob(ctx, preference{wait: preferenceIn(ctx).wait}, grow, false); err != nil {
			return nil, err
		}
	}
	view := s.store.View()
	now, ok := view.Volume(v.VolumeID)
	if !ok {
		return nil, &notFoundError{"volume", r.Volume}
	}
	return resourceops.UpdateVolume200JSONResponse{
		Body: volumeWithClones(view, &now), Headers: resourceops.UpdateVolume200ResponseHeaders{ETag: s.etag(now.ModRevision)},
	}, nil
}

// checkUpdate refuses what can be refused before the first change.
func (s *Server) checkUpdate(v *store.Volume, b *openapi.UpdateVolumeRequest, etags *string) error {
	switch {
	case b.SizeBytes != 0 && b.SizeBytes < v.SizeBytes:
		return contentErrorf(openapi.ProblemLosesData, `volume %s has %d bytes, which is more than %d: to cut off the end `+
			`of its disk, post the size with "shrink": true to /v1/volumes/%[1]s/resize`, v.Name, v.SizeBytes, b.SizeBytes)
	case b.SizeBytes > v.SizeBytes && b.Owner != "" && b.Owner != v.Log.Owner: // the job has the caller's rights
		return invalid("owner", "can't change together with size_bytes: send two requests")
	}
	return ifMatch(s.generation(), etags, func(version *int64) error {
		if version != nil && *version != v.ModRevision {
			return fmt.Errorf("volume %s was changed: %w", v.Name, store.ErrPrecondition)
		}
		return nil
	})
}

// updateRecords begins with the changes that a served volume refuses, and ends with the change that may take
// the caller's rights.
func (s *Server) updateRecords(ctx context.Context, v *store.Volume, b *openapi.UpdateVolumeRequest) (err error) {
	if b.Name != "" && b.Name != v.Name {
		err = s.store.RenameVolume(ctx, v.VolumeID, b.Name)
	}
	if size := int(b.BlockSizeBytes); err == nil && size != 0 && size != v.BlockSize {
		err = s.store.SetBlockSize(ctx, v.VolumeID, size)
	}
	if err == nil && (b.Copies != 0 || b.Locality != nil) {
		err = s.store.SetCopyPolicy(ctx, v.VolumeID, store.CopyPolicy{Copies: int(b.Copies), Locality: b.Locality})
	}
	if err == nil && b.Limits != nil {
		err = s.setLimits(ctx, v.VolumeID, *b.Limits)
	}
	if err == nil && (b.Owner != "" || b.Groups != nil) {
		err = s.store.SetLogOwner(ctx, v.Log.LogID, store.Ownership{Owner: b.Owner, Groups: deref(b.Groups)}, 0)
	}
	return err
}
