package csi

import (
	"errors"
	"slices"
	"strings"
	"testing"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	"github.com/gravenio/graven/volume/manage"
)

func (d *driver) group(name string, volumes ...string) (*spec.VolumeGroupSnapshot, error) {
	rsp, err := d.CreateVolumeGroupSnapshot(d.t.Context(), &spec.CreateVolumeGroupSnapshotRequest{Name: name, SourceVolumeIds: volumes})
	return rsp.GetGroupSnapshot(), err
}

func TestGroupSnapshot(t *testing.T) {
	t.Parallel()
	d, ctx, name := newDriver(t, optionsAt(t, api)), t.Context(), newName()
	a, b, other := d.newVolume(), d.newVolume(), d.newVolume()
	ok, invalid := d.gets(codes.OK), d.gets(codes.InvalidArgument)

	// An interrupted call has left one snapshot, which lacks the next write.
	left := manage.SnapshotName{Volume: a, Snapshot: groupID(name, []string{a, b})}
	ok(d.m.CreateSnapshot(ctx, left))
	served := get(d.m.Open(ctx, a, manage.GatewayOptions{}))(t)
	ok(served.WriteAt(slices.Repeat([]byte{7}, blockSize), 0))
	made := get(d.group(name, a, b))(t)
	ok(nil, served.Close())
	s, p := get(d.m.OpenSnapshot(ctx, left))(t), make([]byte, blockSize)
	ok(s.ReadAt(p, 0))
	if ok(nil, s.Close()); p[0] != 7 {
		t.Error("the group has the snapshot of an earlier call")
	}
	id, ids := made.GetGroupSnapshotId(), idsOf(made.GetSnapshots())
	if len(ids) != 2 || !made.GetReadyToUse() || made.GetSnapshots()[1].GetGroupSnapshotId() != id {
		t.Fatalf("the group is %v", made)
	}

	d.gets(codes.AlreadyExists)(d.group(name, a, b, other))
	d.gets(codes.AlreadyExists)(d.group(name, other))
	invalid(d.DeleteSnapshot(ctx, &spec.DeleteSnapshotRequest{SnapshotId: ids[0]}))
	invalid(d.GetVolumeGroupSnapshot(ctx, &spec.GetVolumeGroupSnapshotRequest{GroupSnapshotId: id, SnapshotIds: ids[:1]}))
	invalid(d.DeleteVolumeGroupSnapshot(ctx, &spec.DeleteVolumeGroupSnapshotRequest{GroupSnapshotId: id, SnapshotIds: ids[:1]}))
	invalid(d.DeleteVolumeGroupSnapshot(ctx, &spec.DeleteVolumeGroupSnapshotRequest{GroupSnapshotId: id, SnapshotIds: append([]string{other + "@monday"}, ids...)}))
	if again := get(d.group(name, b, a))(t); !proto.Equal(again, made) {
		t.Errorf("the repeated call returns %v, want %v", again, made)
	}

	ok(d.DeleteVolume(ctx, &spec.DeleteVolumeRequest{VolumeId: b}))
	if got := get(d.GetVolumeGroupSnapshot(ctx, &spec.GetVolumeGroupSnapshotRequest{GroupSnapshotId: id, SnapshotIds: ids}))(t); !proto.Equal(got.GetGroupSnapshot(), made) {
		t.Errorf("without its volume the group is %v, want %v", got, made)
	}
	for range 2 {
		ok(d.DeleteVolumeGroupSnapshot(ctx, &spec.DeleteVolumeGroupSnapshotRequest{GroupSnapshotId: id, SnapshotIds: ids}))
	}
	d.gets(codes.NotFound)(d.GetVolumeGroupSnapshot(ctx, &spec.GetVolumeGroupSnapshotRequest{GroupSnapshotId: id}))
	if _, err := d.m.Find(ctx, deletedPrefix+b); !errors.Is(err, manage.ErrNotFound) {
		t.Errorf("the deleted volume outlasts the group: %v", err)
	}
	ok(d.group(newName(), other))
}

func TestBadGroupSnapshots(t *testing.T) {
	t.Parallel()
	d := newDriver(t, optionsAt(t, api))
	d.gets(codes.InvalidArgument)(d.group("g"))
	d.gets(codes.InvalidArgument)(d.group("g", "a", "a"))
	d.gets(codes.NotFound)(d.group("g", newName()))
	d.gets(codes.FailedPrecondition)(d.group("g", strings.Split("abcdefghijklmnopq", "")...))
	d.gets(codes.InvalidArgument)(d.CreateVolumeGroupSnapshot(t.Context(),
		&spec.CreateVolumeGroupSnapshotRequest{Name: "g", SourceVolumeIds: []string{"a"}, Parameters: map[string]string{"freeze": "yes"}}))
}
