package csidriver

import (
	"testing"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"

	"github.com/gravenio/graven/test/e2e"
)

func TestCSISizes(t *testing.T) {
	e2e.Long(t)
	h, ctx := newCSIHost(t), t.Context()
	ok := h.gets(codes.OK)
	claim := func(name, fs string, size int64) (any, error) {
		r := h.request(name, size, nil)
		r.VolumeCapabilities[0].AccessType = &spec.VolumeCapability_Mount{Mount: &spec.VolumeCapability_MountVolume{FsType: fs}}
		return h.CreateVolume(ctx, r)
	}
	t.Run("too small to format", func(t *testing.T) {
		h.t = t
		h.gets(codes.OutOfRange)(claim("pvc-1", "xfs", 300e6))
		h.gets(codes.OutOfRange)(claim("pvc-1", "", 100<<10))
		ok(claim("pvc-1", "xfs", 300<<20))
	})
	t.Run("restore", func(t *testing.T) {
		h.t, h.parameters["block-size"] = t, "4096"
		ok(claim("pvc-2", "ext4", 300e6))
		rsp, err := h.CreateSnapshot(ctx, &spec.CreateSnapshotRequest{SourceVolumeId: "pvc-2", Name: "monday"})
		ok(rsp, err)
		s := rsp.GetSnapshot()
		if s.GetSizeBytes() > 300e6 {
			t.Errorf("the provisioner refuses to restore a snapshot of %d bytes into its claim's size", s.GetSizeBytes())
		}
		h.parameters["block-size"] = "512" // of another class
		ok(h.CreateVolume(ctx, h.request("pvc-3", s.GetSizeBytes(),
			&spec.VolumeContentSource{Type: &spec.VolumeContentSource_Snapshot{Snapshot: &spec.VolumeContentSource_SnapshotSource{SnapshotId: s.GetSnapshotId()}}})))
		if from, to := h.Volume("pvc-2"), h.Volume("pvc-3"); to.SizeBytes != from.SizeBytes || to.BlockSizeBytes != 4096 {
			t.Errorf("%d bytes were restored as %d, in blocks of %d", from.SizeBytes, to.SizeBytes, to.BlockSizeBytes)
		}
	})
}
