package server

import (
	"context"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server/internal/api"
	"github.com/gravenio/graven/store"
)

// ReportStore implements api.StrictServerInterface.
func (s *Server) ReportStore(
	ctx context.Context, r api.ReportStoreRequestObject,
) (api.ReportStoreResponseObject, error) {
	b := r.Body
	copies := make([]store.StoredCopy, len(b.Copies))
	for i, c := range b.Copies {
		copies[i] = store.StoredCopy{
			CopyID: c.CopyID, VolumeID: c.VolumeID, Bytes: c.Bytes, Damaged: int(c.Damaged), Missing: int(c.Missing), MissingSum: c.MissingSum, Audited: c.Audited,
		}
	}
	var unreachable []store.UnreachableDisk
	for _, u := range b.Unreachable {
		unreachable = append(unreachable, store.UnreachableDisk{DaemonID: u.DaemonID, Address: u.Address, Error: u.Error})
	}
	got, err := s.store.ReportDisk(ctx, store.ReportDiskRequest{
		DaemonID: r.DaemonID, Incarnation: uint64(b.Incarnation), Copies: copies, Unreachable: unreachable, Several: b.Several,
		Disk: store.Disk{
			DiskID: b.DiskID, Address: b.Address, Dir: b.Dir, Place: b.Place, Volatile: b.Volatile, Untested: b.Untested, Audits: b.Audits, ClientLevel: int(b.ClientLevel),
			SizeBytes: b.SizeBytes, UsedBytes: b.UsedBytes, FreeBytes: b.FreeBytes, Error: b.Error,
			SlowRate: b.SlowBytesPerSecond, FewInodes: b.FewInodes, Weight: deref(b.Weight), ZeroWeight: b.Weight != nil && *b.Weight == 0,
		},
	})
	if err != nil {
		return nil, err
	}
	test := make([]openapi.StoreAddress, len(got.Test))
	for i, d := range got.Test {
		test[i] = openapi.StoreAddress{DaemonID: d.DaemonID, DiskID: d.DiskID, Address: d.Address}
	}
	audit := make([]openapi.CopyAudit, len(got.Audit))
	for i, a := range got.Audit {
		audit[i] = openapi.CopyAudit{CopyID: a.CopyID, Round: a.Round, Checkpoint: a.Checkpoint, LastSegment: a.LastSegment, Clones: a.Clones, Prune: a.Prune, Spread: a.Spread}
	}
	return api.ReportStore200JSONResponse{
		Remove: convert[string](got.Remove), Tend: convert[string](got.Tend), Test: test, Audit: audit, ReportEverySeconds: got.ReportEvery.Seconds(),
		Describe: s.toDescribe(b), SeveralDisks: true, MaxFillPercent: int32(got.MaxFillPercent),
	}, nil
}

// ChangeCopies implements api.StrictServerInterface.
func (s *Server) ChangeCopies(
	ctx context.Context, r api.ChangeCopiesRequestObject,
) (api.ChangeCopiesResponseObject, error) {
	b := r.Body
	got, err := s.store.ChangeCopies(ctx, r.Volume, store.ChangeCopiesRequest{
		Writer: store.WriterRef{WriterID: b.WriterID, Epoch: uint64(b.Epoch), Nonce: b.Nonce, ClientKey: clientKey(ctx, b.ClientKey)},
		Number: b.Number, Adopt: b.Adopt, Incomplete: b.Incomplete, Complete: b.Complete, Remove: b.Remove, Add: b.Add, Unlisted: b.Unlisted,
		Part: b.Part, Create: b.Create, FullDisks: b.FullDisks, Abandon: b.Abandon,
		Parts: b.Parts, Discover: b.Discover,
	})
	if err != nil {
		return nil, err
	}
	var parts []openapi.GrantedPart
	for _, p := range got.Parts {
		parts = append(parts, openapi.GrantedPart{VolumeID: p.VolumeID, PartID: p.PartID, Number: p.Number, Pending: p.Pending, Copies: volumeCopies(p.Copies), Grant: p.Grant})
	}
	return api.ChangeCopies200JSONResponse{
		Number: got.Number, WantedCopies: int32(got.Wanted), MinCopies: int32(got.MinCopies), Copies: volumeCopies(got.Copies), Origins: volumeCopies(got.Origins),
		Parts: parts, PartBytes: got.PartBytes, NoDisk: got.NoDisk, Grant: got.Grant, Retired: retired(s.store.View().KeptFor(r.Volume)),
	}, nil
}

// MoveCopy implements api.StrictServerInterface.
func (s *Server) MoveCopy(ctx context.Context, r api.MoveCopyRequestObject) (api.MoveCopyResponseObject, error) {
	task, err := s.store.MoveCopy(ctx, r.Volume, r.Body.From, r.Body.To)
	if err != nil {
		return nil, err
	}
	return api.MoveCopy202JSONResponse(operator(task)), nil
}

// SetCopyPolicy implements api.StrictServerInterface.
func (s *Server) SetCopyPolicy(
	ctx context.Context, r api.SetCopyPolicyRequestObject,
) (api.SetCopyPolicyResponseObject, error) {
	err := s.ifUnchanged(ctx, r.Volume, func(ctx context.Context, id string) error {
		return s.store.SetCopyPolicy(ctx, id, store.CopyPolicy{Copies: int(r.Body.Copies), Locality: r.Body.Locality})
	})
	if err != nil {
		return nil, err
	}
	return api.SetCopyPolicy204Response{}, nil
}

func volumeCopies(cs []store.VolumeCopy) []openapi.VolumeCopy {
	if cs == nil {
		return nil
	}
	out := make([]openapi.VolumeCopy, len(cs))
	for i, c := range cs {
		out[i] = openapi.VolumeCopy{
			CopyID: c.CopyID, VolumeID: c.VolumeID, DaemonID: c.DaemonID, DiskID: c.DiskID, Complete: c.Complete,
			State: openapi.VolumeCopyState(c.State), AwaySeconds: c.Away.Seconds(), Bytes: c.Bytes, Damaged: int32(c.Damaged),
			Missing: int32(c.Missing), Address: c.Address, Dir: c.Dir, Retired: c.Retired, DiskNumber: c.DiskNumber, Misplaced: c.Misplaced,
			Counts: new(c.Counts), Postponed: c.Postponed,
		}
	}
	return out
}

// RemoveStoredCopy implements api.StrictServerInterface.
func (s *Server) RemoveStoredCopy(
	ctx context.Context, r api.RemoveStoredCopyRequestObject,
) (api.RemoveStoredCopyResponseObject, error) {
	if err := s.store.RemoveCopy(ctx, r.DaemonID, r.CopyID); err != nil {
		return nil, err
	}
	return api.RemoveStoredCopy204Response{}, nil
}

// defaultStore returns where clients create volumes when the user names no store.
func (s *Server) defaultStore() string {
	if s.o.VolumeStore == "" && s.store.View().HasDisks() {
		return store.ClusterStore
	}
	return s.o.VolumeStore
}
