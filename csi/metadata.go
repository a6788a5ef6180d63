package csi

import (
	"cmp"
	"context"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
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
	older := ""
	if base != "" {
		of, o, err := m.c.snapshot(ctx, base)
		if err != nil {
			return err
		}
		if older = o.Name; of.VolumeID != v.VolumeID {
			return status.Errorf(codes.InvalidArgument, "%s and %s are snapshots of different volumes", base, target)
		}
	}
	var some []*spec.BlockMetadata
	err = m.c.Changes(ctx, v.VolumeID, older, s.Name, uint64(from), func(off, n uint64) (err error) {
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
