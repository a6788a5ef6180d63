package csi

import (
	"bytes"
	"crypto/rand"
	"testing"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"

	"github.com/gravenio/graven/volume/manage"
)

// use opens a volume for one read or write.
func (d *driver) use(name string, f func(*manage.Volume) (int, error)) {
	d.t.Helper()
	v := get(d.m.Open(d.t.Context(), name, manage.GatewayOptions{}))(d.t)
	get(f(v))(d.t)
	get(0, v.Close())(d.t)
}

func TestDeletedVolumeKeepsOnlyWhatItsSnapshotsNeed(t *testing.T) {
	if testing.Short() {
		t.Skip("writes 100 MiB")
	}
	t.Parallel()
	for _, store := range []string{"cluster://", t.TempDir()} {
		d, ctx, r := newDriver(t, optionsAt(t, api)), t.Context(), newRequest()
		r.Parameters["store"], r.CapacityRange.RequiredBytes = store, 32<<20
		d.gets(codes.OK)(d.CreateVolume(ctx, r))
		write := func(n int) []byte {
			data := make([]byte, n)
			rand.Read(data)
			d.use(r.GetName(), func(v *manage.Volume) (int, error) { return v.WriteAt(data, 0) })
			return data
		}
		take := func() string {
			of := &spec.CreateSnapshotRequest{Name: newName(), SourceVolumeId: r.GetName()}
			return get(d.CreateSnapshot(ctx, of))(t).GetSnapshot().GetSnapshotId()
		}
		wantStored := func(most int64) {
			t.Helper()
			if n := get(d.m.Find(ctx, deletedPrefix+r.GetName()))(t).Report.StoredBytes; n == 0 || n > most {
				t.Errorf("%s has %d bytes of the volume, want at most %d", store, n, most)
			}
		}
		want, older := write(4<<20), take()
		write(16 << 20)
		newer := take()
		write(32 << 20)
		for range 2 {
			d.gets(codes.OK)(d.DeleteVolume(ctx, &spec.DeleteVolumeRequest{VolumeId: r.GetName()}))
		}
		wantStored(22 << 20)
		d.gets(codes.OK)(d.DeleteSnapshot(ctx, &spec.DeleteSnapshotRequest{SnapshotId: newer}))
		wantStored(6 << 20)

		restored, got := newRequest(), make([]byte, len(want))
		restored.CapacityRange.RequiredBytes = 32 << 20
		from := &spec.VolumeContentSource_Snapshot{Snapshot: &spec.VolumeContentSource_SnapshotSource{SnapshotId: older}}
		restored.VolumeContentSource = &spec.VolumeContentSource{Type: from}
		d.gets(codes.OK)(d.CreateVolume(ctx, restored))
		d.use(restored.GetName(), func(v *manage.Volume) (int, error) { return v.ReadAt(got, 0) })
		if !bytes.Equal(got, want) {
			t.Errorf("the restored volume in %s differs from its snapshot", store)
		}
		d.gets(codes.OK)(d.DeleteVolume(ctx, &spec.DeleteVolumeRequest{VolumeId: restored.GetName()}))
		d.gets(codes.OK)(d.DeleteSnapshot(ctx, &spec.DeleteSnapshotRequest{SnapshotId: older}))
	}
}
