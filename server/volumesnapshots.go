package server

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/volumes/imported"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server/internal/api"
	"github.com/gravenio/graven/store"
)

// snapshotTasksPath is the route on which gateways wait for tasks.
const snapshotTasksPath = "/v1/volumes/{volume}/snapshot-tasks"

// ListSnapshots implements api.StrictServerInterface.
func (s *Server) ListSnapshots(
	_ context.Context, r api.ListSnapshotsRequestObject,
) (api.ListSnapshotsResponseObject, error) {
	view := s.store.View()
	rev := view.Revision()
	all, ok := view.Snapshots(r.Volume)
	if !ok {
		return nil, &notFoundError{"volume", r.Volume}
	}
	body := openapi.SnapshotList{Items: make([]openapi.Snapshot, len(all))}
	for i := range all {
		body.Items[i] = volumeSnapshot(&all[i])
	}
	return api.ListSnapshots200JSONResponse{
		Body:    body,
		Headers: api.ListSnapshots200ResponseHeaders{GravenRevision: s.generation().encode(rev)},
	}, nil
}

// GetSnapshot implements api.StrictServerInterface.
func (s *Server) GetSnapshot(
	_ context.Context, r api.GetSnapshotRequestObject,
) (api.GetSnapshotResponseObject, error) {
	all, ok := s.store.View().Snapshots(r.Volume)
	if !ok {
		return nil, &notFoundError{"volume", r.Volume}
	}
	i := snapshotIndex(all, r.Snapshot)
	if i < 0 {
		return nil, &notFoundError{"snapshot", r.Volume + "@" + r.Snapshot}
	}
	return api.GetSnapshot200JSONResponse(volumeSnapshot(&all[i])), nil
}

func snapshotIndex(all []store.Snapshot, idOrName string) int {
	return slices.IndexFunc(all, func(one store.Snapshot) bool { return one.SnapshotID == idOrName || one.Name == idOrName })
}

// CreateSnapshot implements api.StrictServerInterface.
func (s *Server) CreateSnapshot(
	ctx context.Context, r api.CreateSnapshotRequestObject,
) (api.CreateSnapshotResponseObject, error) {
	if g := r.Body.Group; g != nil {
		ctx, cancel := context.WithTimeout(ctx, s.o.GatewayTimeout)
		defer cancel()
		made, err := s.store.SnapshotGroupStep(ctx, r.Volume, store.SnapshotTask{Kind: store.SnapshotTaskKind(g.Step), SnapshotID: g.SnapshotID, Name: r.Body.Name, Epoch: g.Epoch})
		switch {
		case err != nil:
			return nil, err
		case made == nil:
			return api.CreateSnapshot204Response{}, nil
		}
		return api.CreateSnapshot201JSONResponse(volumeSnapshot(made)), nil
	}
	var made *store.Snapshot
	request := openapi.JobRequest{Kind: openapi.JobSnapshot, Volume: r.Volume, Snapshot: r.Body.Name}
	done, err := s.stepOrJob(ctx, request, func(ctx context.Context) (err error) {
		made, err = s.store.CreateSnapshot(ctx, r.Volume, r.Body.Name, deref(r.Params.IdempotencyKey))
		return err
	})
	switch {
	case err != nil:
		return nil, err
	case done == nil:
		return api.CreateSnapshot201JSONResponse(volumeSnapshot(made)), nil
	case done.Result == nil || len(done.Result.Snapshots) == 0:
		return nil, fmt.Errorf("job %s is done, and names no snapshot: %w", done.JobID, store.ErrConflict)
	}
	return api.CreateSnapshot201JSONResponse(done.Result.Snapshots[0]), nil
}

// DeleteSnapshot implements api.StrictServerInterface.
func (s *Server) DeleteSnapshot(
	ctx context.Context, r api.DeleteSnapshotRequestObject,
) (api.DeleteSnapshotResponseObject, error) {
	_, err := s.once(ctx, r, s.snapshotID(ctx, r.Volume, r.Snapshot), func(id string) error {
		request := openapi.JobRequest{Kind: openapi.JobDeleteSnapshot, Volume: r.Volume, Snapshot: id}
		_, err := s.stepOrJob(ctx, request, func(ctx context.Context) error { return s.store.DeleteSnapshot(ctx, r.Volume, id) })
		return err
	})
	if err != nil {
		return nil, err
	}
	return api.DeleteSnapshot204Response{}, nil
}

// NextSnapshotTask implements api.StrictServerInterface.
func (s *Server) NextSnapshotTask(
	ctx context.Context, r api.NextSnapshotTaskRequestObject,
) (api.NextSnapshotTaskResponseObject, error) {
	b := r.Body
	w := store.WriterRef{WriterID: b.WriterID, Epoch: uint64(b.Epoch), Nonce: b.Nonce}
	if err := s.store.ReportSnapshots(ctx, r.Volume, w, snapshotReport(b)); err != nil {
		return nil, err
	}
	view := s.store.View()
	v, ok := view.Volume(r.Volume)
	if !ok {
		return nil, &notFoundError{"volume", r.Volume}
	}
	ctx, cancel := s.held(ctx, time.Duration(b.WaitSeconds)*time.Second)
	defer cancel()
	var answer api.NextSnapshotTask200JSONResponse
	if t := view.NextSnapshotTask(ctx, v.VolumeID, !b.NoReleases); t != nil {
		answer.Task = &openapi.SnapshotTask{TaskID: t.TaskID, Kind: openapi.SnapshotTaskKind(t.Kind), SnapshotID: t.SnapshotID, Name: t.Name, SizeBytes: t.SizeBytes, Reconnect: t.Reconnect, Epoch: t.Epoch}
	}
	v, _ = view.Volume(v.VolumeID)
	answer.Reconcile = v.Unreconciled
	return answer, nil
}

// held returns the context of a request that is held open: it ends in time for the answer to be written, and when the server stops.
func (s *Server) held(ctx context.Context, most time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(ctx, min(most, s.o.WriteTimeout/2))
	go func() {
		select {
		case <-s.stopping:
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}

func snapshotReport(b *openapi.NextSnapshotTaskRequest) store.SnapshotReport {
	out := store.SnapshotReport{Number: b.ListNumber, SizeBytes: b.SizeBytes, RolledBackTo: b.RolledBackTo, Deleting: deref(b.Deleting), Waits: b.WaitSeconds > 0}
	if b.Snapshots != nil {
		out.Snapshots = make([]store.Snapshot, len(*b.Snapshots))
		now := time.Now().UTC()
		for i, one := range *b.Snapshots {
			out.Snapshots[i] = store.Snapshot{
				SnapshotID: one.SnapshotID, Name: one.Name, SizeBytes: one.SizeBytes, AloneBytes: one.AloneBytes,
				CreatedAt: now.Add(-time.Duration(one.AgeSeconds) * time.Second),
			}
		}
	}
	if b.Result != nil {
		out.Result = &store.SnapshotTaskResult{TaskID: b.Result.TaskID, Kind: store.SnapshotTaskKind(b.Result.Kind), NameTaken: b.Result.NameTaken, Error: b.Result.Error}
	}
	return out
}

func volumeSnapshot(s *store.Snapshot) openapi.Snapshot {
	id, _ := uuid.Parse(s.SnapshotID) // the store has checked it
	return openapi.Snapshot{
		Frozen:     imported.IsFrozen(id),
		SnapshotID: s.SnapshotID, Name: s.Name, CreatedAt: s.CreatedAt.UTC(), SizeBytes: s.SizeBytes, AloneBytes: s.AloneBytes,
	}
}
