package server

import (
	"cmp"
	"context"
	"fmt"

	"github.com/gravenio/graven/internal/volumes/spec"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server/internal/api"
	"github.com/gravenio/graven/store"
)

// defaultVolumeLog is the capacity of a volume's log if the request names none.
const defaultVolumeLog = 256 << 20

// CreateVolume implements api.StrictServerInterface.
func (s *Server) CreateVolume(
	ctx context.Context, r api.CreateVolumeRequestObject,
) (_ api.CreateVolumeResponseObject, err error) {
	if err := s.readCreateOptions(r.Body); err != nil {
		return nil, err
	}
	var v *store.Volume
	b, p, key := *r.Body, preferenceIn(ctx), deref(r.Params.IdempotencyKey)
	switch step := p.step || len(b.Stores) > 0 || b.Adopt != nil || b.ForImport; {
	case b.From == nil && b.SizeBytes == 0:
		err = invalid("size_bytes", "is required without from")
	case step && b.Store != "":
		err = invalid("store", "can't be combined with stores, adopt or for_import")
	case step && b.From == nil && len(b.Stores) == 0:
		err = invalid("stores", "is required with adopt or for_import, and for a step of a job")
	case b.Inherited != nil && len(b.Stores) == 0:
		err = invalid("inherited", "needs stores")
	case b.InheritedParties != nil && b.Inherited == nil:
		err = invalid("inherited_parties", "needs inherited")
	case step:
		v, err = s.recordVolume(ctx, b, key)
	default:
		v, err = s.createByJob(ctx, p, b)
	}
	if err != nil {
		return nil, err
	}
	if now, ok := s.store.View().Volume(v.VolumeID); ok {
		v = &now
	}
	body := volume(v)
	addSpareHostRisk(s.store.View(), &body)
	return api.CreateVolume201JSONResponse{
		Body:    body,
		Headers: api.CreateVolume201ResponseHeaders{ETag: s.etag(v.ModRevision), Location: "/v1/volumes/" + v.Name},
	}, nil
}

// recordVolume creates a volume's records and its log. The first gateway makes the disk.
func (s *Server) recordVolume(ctx context.Context, b openapi.CreateVolumeRequest, key string) (*store.Volume, error) {
	hashed := b
	hashed.LogCapacityBytes = cmp.Or(b.LogCapacityBytes, defaultVolumeLog) // as servers of 0.12.0 do
	hash, err := hashOf(hashed)
	if err != nil {
		return nil, err
	}
	if v, err := s.store.CreatedVolume(ctx, key, hash); v != nil || err != nil {
		return v, err
	}
	return s.recordInheriting(ctx, b, key, hash)
}

func (s *Server) createByJob(ctx context.Context, p preference, b openapi.CreateVolumeRequest) (*store.Volume, error) {
	request := openapi.JobRequest{
		Kind: openapi.JobCreate, Volume: b.Name, From: b.From, SizeBytes: b.SizeBytes, Store: b.Store,
	}
	spec.Into(&request, spec.Of(&b))
	if b.From != nil {
		request.Kind = openapi.JobClone
	}
	done, err := s.runJob(ctx, p, request)
	if err != nil {
		return nil, err
	}
	if v, ok := s.store.View().Volume(done.Volumes[0].VolumeID); ok {
		return &v, nil
	}
	return nil, fmt.Errorf("%w: volume %s was created, and has been deleted since", store.ErrIdempotencyMismatch, b.Name)
}
