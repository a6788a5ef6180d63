package csi

import (
	"testing"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"

	"github.com/gravenio/graven/test/testcluster"
	"github.com/gravenio/graven/volume/manage"
)

// No agent reconciles a volume in a folder.
func TestSnapshotsThatAreNewerThanTheBackupOfEtcd(t *testing.T) {
	if testing.Short() {
		t.Skip("restores etcd")
	}
	t.Parallel()
	ctx, cluster := t.Context(), testcluster.Restorable(t)
	o := optionsAt(t, cluster.URL)
	d, m := newDriver(t, o), get(manage.New(o))(t)
	deleted, listed := newRequest(), newRequest()
	for _, r := range []*spec.CreateVolumeRequest{deleted, listed} {
		r.Parameters["store"] = t.TempDir()
		d.gets(codes.OK)(d.CreateVolume(ctx, r))
	}
	backup := cluster.Backup(t)
	take := func(of *spec.CreateVolumeRequest) string {
		r := &spec.CreateSnapshotRequest{Name: newName(), SourceVolumeId: of.GetName()}
		return get(d.CreateSnapshot(ctx, r))(t).GetSnapshot().GetSnapshotId()
	}
	first, second := take(deleted), take(listed)
	cluster.Restore(t, backup)

	if got := get(d.ListSnapshots(ctx, &spec.ListSnapshotsRequest{SnapshotId: second}))(t); len(got.GetEntries()) != 1 {
		t.Errorf("listed: %v", got)
	}
	d.gets(codes.OK)(d.DeleteSnapshot(ctx, &spec.DeleteSnapshotRequest{SnapshotId: first}))
	if n := get(m.Reconcile(ctx, deleted.GetName()))(t).Record.SnapshotCount; n != 0 {
		t.Errorf("%d snapshots are left after the deletion", n)
	}
}
