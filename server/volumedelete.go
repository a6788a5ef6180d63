package server

import (
	"context"
	"errors"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
)

// DeleteVolume implements openapi.StrictServerInterface.
func (s *Server) DeleteVolume(
	ctx context.Context, r openapi.DeleteVolumeRequestObject,
) (_ openapi.DeleteVolumeResponseObject, err error) {
	q, p := r.Params, preferenceIn(ctx)
	origin, hasOptions := deref(q.EmptiedOrigin), q.WithSnapshots != nil || q.KeepObjects != nil
	switch {
	case origin != "" && q.Emptied:
		err = invalid("emptied_origin", "must be without emptied: first one, then the other")
	case hasOptions && (origin != "" || q.Emptied || p.step):
		err = invalid("query", "with_snapshots and keep_objects are for the whole deletion, and not for one of its steps")
	case origin != "":
		err = s.dropOrigin(ctx, r.Volume, origin, q.IfMatch)
	case q.Emptied:
		err = s.endDeletion(ctx, r.Volume, q.IfMatch)
	case p.step:
		err = s.deletionStep(ctx, r.Volume, q.IfMatch, false)
	case hasOptions || p.waits:
		s.cancelCompletion(ctx, r.Volume)
		_, err = s.runJob(ctx, p, openapi.JobRequest{
			Kind: openapi.JobDelete, Volume: r.Volume, WithSnapshots: deref(q.WithSnapshots), KeepObjects: deref(q.KeepObjects),
		}, false)
	default:
		begin := func(id string) error { return s.beginDeletion(ctx, id, q.IfMatch) }
		_, err = s.once(ctx, []any{"delete", r.Volume}, s.volumeID(ctx, r.Volume), begin)
	}
	if err != nil {
		return nil, err
	}
	return openapi.DeleteVolume204Response{}, nil
}

func (s *Server) deletionStep(ctx context.Context, volume string, etags *string, emptied bool) error {
	return ifMatch(s.generation(), etags, func(version *int64) error {
		return s.store.DeleteVolume(ctx, volume, written(version), emptied)
	})
}

// beginDeletion does the first step, and leaves a job that completes the deletion, as a caller of 0.10.0 expects. A
// caller of 0.9.0 sends the same request, and may keep the objects with a second step at any later time. So the job
// removes nothing from a folder or a bucket. The step refuses a volume with clones, which is essential: after a 204,
// such a caller may also remove all objects.
func (s *Server) beginDeletion(ctx context.Context, id string, etags *string) error {
	if err := s.deletionStep(ctx, id, etags, false); err != nil {
		return err
	}
	completion := openapi.JobRequest{
		Kind: openapi.JobDelete, Volume: id, WithSnapshots: true, KeepObjects: true, ByCaller: true,
	}
	_, err := s.runJob(context.WithoutCancel(ctx), preference{}, completion, true)
	if errors.Is(err, store.ErrUnavailable) {
		return err // the client repeats its request
	} else if err != nil {
		s.o.Logger.Info("a volume's deletion has got no new job", "volume", id, "reason", err)
	}
	return nil // the job exists; or else the caller, or the alarm volume-undeleted, sees to the rest
}

// endDeletion does the second step, unless the job of beginDeletion has been faster.
func (s *Server) endDeletion(ctx context.Context, volume string, etags *string) error {
	err := s.deletionStep(ctx, volume, etags, true)
	if s.wasCompleted(volume, err) {
		return nil
	}
	if err == nil {
		s.cancelCompletion(ctx, volume)
	}
	return err
}

// dropOrigin does the step for a deleted origin, unless the job of beginDeletion has been faster.
func (s *Server) dropOrigin(ctx context.Context, volume, origin string, etags *string) error {
	err := ifMatch(s.generation(), etags, func(version *int64) error {
		return s.store.DropOrigin(ctx, volume, origin, written(version))
	})
	if s.wasCompleted(volume, err) {
		return nil
	}
	return err
}

// wasCompleted reports whether a step has failed only because the job of beginDeletion has done that step.
func (s *Server) wasCompleted(volume string, err error) bool {
	j := s.completionOf(volume)
	return errors.Is(err, store.ErrNotFound) && j != nil && j.Attempts > 0
}

// completionOf returns a volume's newest job if that is a deletion which its creator may do itself, or nil.
func (s *Server) completionOf(volume string) *store.Job {
	newest, _ := s.store.View().Jobs("", 1, store.JobFilter{Volume: volume})
	if len(newest) == 0 {
		return nil
	}
	if r := job(&newest[0]).Request; r.Kind != openapi.JobDelete || !r.ByCaller {
		return nil
	}
	return &newest[0]
}

// replacesCompletion reports whether a request removes the objects that the job of beginDeletion would keep.
func (s *Server) replacesCompletion(ctx context.Context, r *openapi.JobRequest) bool {
	if r.Kind != openapi.JobDelete || r.KeepObjects {
		return false
	}
	if j := s.completionOf(r.Volume); j == nil || !job(j).Request.KeepObjects {
		return false
	}
	v, err := s.store.OwnVolume(ctx, r.Volume)
	return err == nil && v.State == store.VolumeDeleting
}

// cancelCompletion cancels the job of beginDeletion, unless it has begun.
func (s *Server) cancelCompletion(ctx context.Context, volume string) {
	if j := s.completionOf(volume); j != nil && j.State == store.JobWaiting {
		_, _ = s.store.CancelJob(ctx, j.JobID, false) // else its owner finds the volume gone, or deletes it
	}
}
