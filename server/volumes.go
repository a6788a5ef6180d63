package server

import (
	"context"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server/internal/api"
	"github.com/gravenio/graven/store"
)

// GetVolume implements api.StrictServerInterface.
func (s *Server) GetVolume(_ context.Context, r api.GetVolumeRequestObject) (api.GetVolumeResponseObject, error) {
	view := s.store.View()
	rev := view.Revision()
	v, ok := view.Volume(r.Volume)
	if !ok {
		return nil, &notFoundError{"volume", r.Volume}
	}
	body := volumeWithClones(view, &v)
	return api.GetVolume200JSONResponse{
		Body: body,
		Headers: api.GetVolume200ResponseHeaders{
			ETag:           s.etag(v.ModRevision),
			GravenRevision: s.generation().encode(rev),
		},
	}, nil
}

func volumeWithClones(view *store.View, v *store.Volume) openapi.Volume {
	body := volume(v)
	addSpareHostRisk(view, &body)
	if v.Clones > 0 {
		clones, _ := view.Clones(v.VolumeID)
		for _, c := range clones {
			body.Clones = append(body.Clones, openapi.Clone{VolumeID: c.VolumeID, Name: c.Name, SnapshotID: c.SnapshotID, Held: c.Held})
		}
	}
	return body
}

// RetireVolume implements api.StrictServerInterface.
func (s *Server) RetireVolume(
	ctx context.Context, r api.RetireVolumeRequestObject,
) (api.RetireVolumeResponseObject, error) {
	var left *store.RetiredVolume
	err := ifMatch(s.generation(), r.Params.IfMatch, func(version *int64) (err error) {
		left, err = s.store.RetireVolume(ctx, r.Volume, written(version))
		return err
	})
	if err != nil {
		return nil, err
	}
	return api.RetireVolume200JSONResponse(*retired(left)), nil
}

func retired(r *store.RetiredVolume) *openapi.RetiredVolume {
	if r == nil {
		return nil
	}
	return &openapi.RetiredVolume{Checkpoint: r.Checkpoint, Clones: append([]string{}, r.Clones...)}
}

// RenameVolume implements api.StrictServerInterface.
func (s *Server) RenameVolume(
	ctx context.Context, r api.RenameVolumeRequestObject,
) (api.RenameVolumeResponseObject, error) {
	err := s.ifUnchanged(ctx, r.Volume, func(ctx context.Context, id string) error {
		return s.store.RenameVolume(ctx, id, r.Body.Name)
	})
	if err != nil {
		return nil, err
	}
	return api.RenameVolume204Response{}, nil
}

// MoveVolumeStore implements api.StrictServerInterface.
func (s *Server) MoveVolumeStore(
	ctx context.Context, r api.MoveVolumeStoreRequestObject,
) (api.MoveVolumeStoreResponseObject, error) {
	err := ifMatch(s.generation(), r.Params.IfMatch, func(version *int64) error {
		return s.store.MoveVolumeStore(ctx, r.Volume, storeStores([]openapi.VolumeStore{*r.Body})[0], written(version))
	})
	if err != nil {
		return nil, err
	}
	return api.MoveVolumeStore204Response{}, nil
}

// MoveVolume implements api.StrictServerInterface.
func (s *Server) MoveVolume(ctx context.Context, r api.MoveVolumeRequestObject) (api.MoveVolumeResponseObject, error) {
	ctx, cancel := context.WithTimeout(ctx, s.o.GatewayTimeout)
	defer cancel()
	if err := s.store.MoveVolume(ctx, r.Volume, storeStores([]openapi.VolumeStore{*r.Body})[0]); err != nil {
		return nil, err
	}
	return api.MoveVolume204Response{}, nil
}

// VolumeArrived implements api.StrictServerInterface.
func (s *Server) VolumeArrived(
	ctx context.Context, r api.VolumeArrivedRequestObject,
) (api.VolumeArrivedResponseObject, error) {
	b := r.Body
	if err := s.store.VolumeArrived(ctx, r.Volume, store.WriterRef{WriterID: b.WriterID, Epoch: uint64(b.Epoch), Nonce: b.Nonce}, b.StoreID, b.Emptied); err != nil {
		return nil, err
	}
	return api.VolumeArrived204Response{}, nil
}

// ReportVolume implements api.StrictServerInterface.
func (s *Server) ReportVolume(
	ctx context.Context, r api.ReportVolumeRequestObject,
) (api.ReportVolumeResponseObject, error) {
	b := r.Body
	err := s.store.ReportVolume(ctx, r.Volume, store.WriterRef{WriterID: b.WriterID, Epoch: uint64(b.Epoch), Nonce: b.Nonce}, store.VolumeReport{
		UsedBytes: b.UsedBytes, StoredBytes: b.StoredBytes, UnstoredBytes: b.UnstoredBytes, UnstoredSince: ago(b.UnstoredSeconds),
		StoreError: b.StoreError, Damage: b.Damage, FreeingBytes: b.FreeingBytes, Checkpoint: b.Checkpoint, LastSegment: b.LastSegment, FormatVersion: int(b.FormatVersion),
		UncopiedBytes: b.UncopiedBytes, UncopiedSeconds: b.UncopiedSeconds, CopyError: b.CopyError,
		WaitsFor: b.WaitsFor, WritesFail: b.WritesFail, WaitingSince: ago(b.WaitingSeconds),
		GarbageBytes: b.GarbageBytes, Compression: store.Compression(b.Compression),
	})
	if err != nil {
		return nil, err
	}
	return api.ReportVolume204Response{}, nil
}

// ago returns the time that many seconds before now; zero for 0.
func ago(seconds int64) time.Time {
	if seconds == 0 {
		return time.Time{}
	}
	return time.Now().UTC().Add(-time.Duration(seconds) * time.Second)
}

func volume(v *store.Volume) openapi.Volume {
	out := openapi.Volume{
		VolumeID: v.VolumeID, Name: v.Name, State: openapi.VolumeState(v.State), SizeBytes: v.SizeBytes, Log: log(&v.Log),
		Stores: make([]openapi.VolumeStore, len(v.Stores)), CreatedAt: v.CreatedAt.UTC(), InitialFormat: int32(v.InitialFormat), SnapshotCount: int32(v.Snapshots), CloneCount: int32(v.Clones),
	}
	if u := v.Import; u != nil {
		out.UnfinishedImport = &openapi.UnfinishedImport{RollbackTo: u.RollbackTo}
	}
	if c := v.ClonedFrom; c != nil {
		out.ClonedFrom = &openapi.ClonedFrom{
			VolumeID: c.VolumeID, SnapshotID: c.SnapshotID, Volume: c.Volume, Snapshot: c.Snapshot, Held: c.Held, Error: c.Error,
			Retired: retired(c.Retired),
		}
	}
	out.BlockSizeBytes = int32(v.BlockSize)
	out.Encryption, out.NextMasterKeys = (*openapi.WrappedKeys)(v.Keys), v.NextMasterKeys
	out.Plaintext = plaintextOf(v)
	out.NoLocality = v.NoLocality
	out.Protection = protection(v.Protection)
	out.Host, out.Guest, out.Limits = v.Host, guestRates(v.Guest), volumeLimits(v.Limits)
	if v.IndependentCopies != nil {
		out.IndependentCopies = new(int32(*v.IndependentCopies))
	}
	for _, p := range v.Parts {
		out.Parts = append(out.Parts, openapi.VolumePart{PartID: p.PartID, Copies: volumeCopies(p.Copies)})
	}
	out.Copies, out.WantedCopies, out.Hosts = volumeCopies(v.Copies), int32(v.WantedCopies), hostEntries(v.Hosts, nil)
	out.Publication, out.Clients = publication(v.Publication), volumeClients(v.Clients)
	out.Unreconciled, out.Differences = v.Unreconciled, differences(v.Differences)
	out.Adopting, out.Origins = v.Adopting, originCopies(v.Origins)
	for i, st := range v.Stores {
		out.Stores[i] = openapi.VolumeStore{StoreID: st.StoreID, URL: st.URL}
	}
	for _, f := range v.Former {
		out.FormerStores = append(out.FormerStores, openapi.FormerStore{StoreID: f.StoreID, URL: f.URL, Emptied: f.Emptied})
	}
	if r := v.Report; r != nil {
		out.Report = &openapi.VolumeReport{
			At: r.At.UTC(), UsedBytes: r.UsedBytes, StoredBytes: r.StoredBytes, UnstoredBytes: r.UnstoredBytes,
			UnstoredSince: instant(r.UnstoredSince), StoreError: r.StoreError, Damage: r.Damage,
			GarbageBytes: r.GarbageBytes, Compression: openapi.Compression(r.Compression),
			FreeingBytes: r.FreeingBytes, Checkpoint: r.Checkpoint, LastSegment: r.LastSegment, FormatVersion: int32(r.FormatVersion),
			UncopiedBytes: r.UncopiedBytes, UncopiedSeconds: r.UncopiedSeconds, CopyError: r.CopyError,
			WaitsFor: r.WaitsFor, WritesFail: r.WritesFail, WaitingSince: instant(r.WaitingSince),
		}
	}
	if g := v.LostGateway; g != nil {
		out.LostGateway = &openapi.LostGateway{Host: g.Host, Since: instant(g.Since), Stopped: g.Stopped}
	}
	showSpec(&out, v)
	return out
}

func snapshotOf(s *openapi.SnapshotOf) *store.SnapshotOf {
	if s == nil {
		return nil
	}
	return &store.SnapshotOf{Volume: s.Volume, Snapshot: s.Snapshot}
}

func storeStores(in []openapi.VolumeStore) []store.VolumeStore {
	out := make([]store.VolumeStore, len(in))
	for i, st := range in {
		out[i] = store.VolumeStore{StoreID: st.StoreID, URL: st.URL}
	}
	return out
}
