package csi

import (
	"errors"
	"testing"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

func TestLimitsAndQuotas(t *testing.T) {
	t.Parallel()
	o, ctx, r := optionsAt(t, api), t.Context(), newRequest()
	d := newDriver(t, o)
	has := func(want openapi.VolumeLimits) {
		t.Helper()
		if got := get(d.m.Find(ctx, r.Name))(t).Limits; got != want {
			t.Errorf("the volume has %+v, want %+v", got, want)
		}
	}
	modify := func(volume, key, value string) (any, error) {
		return d.ControllerModifyVolume(ctx, &spec.ControllerModifyVolumeRequest{
			VolumeId: volume, MutableParameters: map[string]string{key: value, "csi.storage.k8s.io/pvc/name": "data"},
		})
	}
	r.Parameters["burst"] = "10s"
	d.gets(codes.InvalidArgument)(d.CreateVolume(ctx, r))
	if _, err := d.m.Find(ctx, r.Name); !errors.Is(err, manage.ErrNotFound) {
		t.Errorf("a burst without a limit has left a volume: %v", err)
	}
	r.Parameters["iops"], r.Parameters["bandwidth"] = "100", "1Mi"
	r.MutableParameters = map[string]string{"iops": "200"}
	get(d.CreateVolume(ctx, r))(t)
	has(openapi.VolumeLimits{IOPS: 200, BytesPerSecond: 1 << 20, BurstSeconds: 10})
	get(modify(r.Name, "iops", "none"))(t)
	d.gets(codes.InvalidArgument)(modify(r.Name, "bandwidth", "100"))
	d.gets(codes.InvalidArgument)(modify(r.Name, "replicas", "2"))
	d.gets(codes.NotFound)(modify(newName(), "iops", "1"))
	has(openapi.VolumeLimits{BytesPerSecond: 1 << 20, BurstSeconds: 10})

	quota := openapi.SetQuotaRequest{SizeBytes: 1 << 20}
	get(checked(o.API.SetQuotaWithResponse(ctx, openapi.QuotaOwner, r.Name, quota)))(t)
	get(d.m.Set(ctx, r.Name, manage.SetOptions{Owner: &openapi.SetLogOwnerRequest{Owner: r.Name}}))(t)
	d.gets(codes.ResourceExhausted)(d.ControllerExpandVolume(ctx, &spec.ControllerExpandVolumeRequest{
		VolumeId: r.Name, CapacityRange: &spec.CapacityRange{RequiredBytes: 2 << 20},
	}))
}
