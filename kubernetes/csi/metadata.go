package csi

import (
	"cmp"
	"context"
	"log/slog"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/openapi"
)

// mostRanges is how many a message has at most.
const mostRanges = 4096

// metadata tells backup programs which blocks to read.
type metadata struct {
	spec.UnimplementedSnapshotMetadataServer
	c *Controller
}

func (m *metadata) GetMetadataAllocated(r *spec.GetMetadataAllocatedRequest, out spec.SnapshotMetadata_GetMetadataAllocatedServer) error {
	if err := need("snapshot_id", r.GetSnapshotId()); err != nil {
		return err
	}
	return withCode(m.ranges(out.Context(), "", r.GetSnapshotId(), r.GetStartingOffset(), r.GetMaxResults(), func(size int64, some []*spec.BlockMetadata) error {
		return out.Send(&spec.GetMetadataAllocatedResponse{BlockMetadataType: spec.BlockMetadataType_VARIABLE_LENGTH, VolumeCapacityBytes: size, BlockMetadata: some})
	}))
}

func (m *metadata) GetMetadataDelta(r *spec.GetMetadataDeltaRequest, out spec.SnapshotMetadata_GetMetadataDeltaServer) error {
	if err := need("base_snapshot_id", r.GetBaseSnapshotId(), "target_snapshot_id", r.GetTargetSnapshotId()); err != nil {
		return err
	}
	return withCode(m.ranges(out.Context(), r.GetBaseSnapshotId(), r.GetTargetSnapshotId(), r.GetStartingOffset(), r.GetMaxResults(), func(size int64, some []*spec.BlockMetadata) error {
		return out.Send(&spec.GetMetadataDeltaResponse{BlockMetadataType: spec.BlockMetadataType_VARIABLE_LENGTH, VolumeCapacityBytes: size, BlockMetadata: some})
	}))
}

func (m *metadata) ranges(ctx context.Context, base, target string, from int64, most int32, send func(size int64, some []*spec.BlockMetadata) error) error {
	v, s, err := m.c.snapshot(ctx, target)
	switch {
	case err != nil:
		return err
	case most < 0:
		return status.Errorf(codes.InvalidArgument, "max_results is %d: must not be negative", most)
	case from < 0 || from > s.SizeBytes:
		return status.Errorf(codes.OutOfRange, "starting_offset is %d: must be 0 to %d", from, s.SizeBytes)
	}
	older := &openapi.Snapshot{}
	if base != "" {
		var of *openapi.Volume
		if of, older, err = m.c.snapshot(ctx, base); err != nil {
			return err
		}
		if of.VolumeID != v.VolumeID {
			return status.Errorf(codes.InvalidArgument, "%s and %s are snapshots of different volumes", base, target)
		}
	}
	var some []*spec.BlockMetadata
	err = m.c.changes(ctx, v, older, s, uint64(from), func(off, n uint64) (err error) {
		if some = append(some, &spec.BlockMetadata{ByteOffset: int64(off), SizeBytes: int64(n)}); len(some) == int(min(cmp.Or(most, mostRanges), mostRanges)) {
			some, err = nil, send(s.SizeBytes, some)
		}
		return err
	})
	if err != nil || len(some) == 0 {
		return err
	}
	return send(s.SizeBytes, some)
}

// changes calls f for the ranges in which two snapshots may differ, starting with the block at the
// offset from. older is zero for an empty disk. If the API can't list the ranges, c.Changes
// continues where the API has stopped.
func (c *Controller) changes(ctx context.Context, v *openapi.Volume, older, newer *openapi.Snapshot, from uint64, f func(off, n uint64) error) error {
	from -= from % blockSize
	all := &joiner{begin: from, end: from, emit: f}
	for e, err := range apiclient.NewVolumes(c.API, nil).Changes(ctx, v.VolumeID, newer.SnapshotID, older.SnapshotID) {
		switch {
		case err == nil:
			err = all.add(uint64(e.OffsetBytes), uint64(e.LengthBytes))
		case c.Changes != nil && needsStore(err):
			cmp.Or(c.Logger, slog.Default()).Info("the API has not listed the changed blocks, so the controller reads the store", "volume", v.Name, "err", err)
			err = c.Changes(ctx, v.VolumeID, older.Name, newer.Name, all.end, all.add)
		default:
			err = orUnavailable(err)
		}
		if err != nil {
			return err
		}
	}
	return all.flush()
}

// needsStore reports whether the controller may find the changes in the store after this error of the API.
func needsStore(err error) bool {
	return openapi.IsProblem(err, openapi.ProblemInvalidRequest) || // the base is not the older snapshot
		openapi.IsProblem(err, openapi.ProblemStoreUnreachable) || openapi.IsProblem(err, openapi.ProblemTransferFailed)
}

// joiner joins ascending ranges that touch, as a discarded extent and a written extent may.
type joiner struct {
	begin, end uint64 // the pending range
	emit       func(off, n uint64) error
}

// add ignores the part of a range that is before j.end.
func (j *joiner) add(off, n uint64) (err error) {
	if off > j.end {
		err = j.flush()
		j.begin = off
	}
	j.end = max(j.end, off+n)
	return err
}

func (j *joiner) flush() error {
	if j.begin == j.end {
		return nil
	}
	return j.emit(j.begin, j.end-j.begin)
}
