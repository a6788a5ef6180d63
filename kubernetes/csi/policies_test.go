package csi

import (
	"cmp"
	"errors"
	"slices"
	"testing"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"github.com/google/uuid"
	"google.golang.org/grpc/codes"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/volume/manage"
)

func TestPolicyOfAClass(t *testing.T) {
	t.Parallel()
	o, ctx, r := optionsAt(t, api), t.Context(), newRequest()
	d, policy := newDriver(t, o), uuid.NewString()
	isGone := func() {
		t.Helper()
		if _, err := d.m.Find(ctx, r.Name); !errors.Is(err, manage.ErrNotFound) {
			t.Errorf("the volume exists: %v", err)
		}
	}
	r.Parameters[kubernetesPrefix+"pvc/namespace"], r.Parameters[kubernetesPrefix+"pvc/name"] = "shop", "db-0"
	r.Parameters["policy"], r.Parameters["together"] = " "+policy, "db"
	d.gets(codes.InvalidArgument)(d.CreateVolume(ctx, r))
	isGone()
	daily := openapi.SetPolicyRequest{EverySeconds: 86400, KeepLast: 1}
	get(checked(o.API.SetPolicyWithResponse(ctx, policy, daily)))(t)
	get(d.CreateVolume(ctx, r))(t)
	await.Until(t, "the policy's snapshot", func() bool { return get(d.m.Find(ctx, r.Name))(t).SnapshotCount > 0 })
	want := "shop/db-0:" + cmp.Or(fsOf(r.GetVolumeCapabilities()[0]), "block")
	if got := get(d.m.Find(ctx, r.Name))(t).Spec.Claim; got != want {
		t.Errorf("the volume's claim is %q, want %q", got, want)
	}

	alone := map[string]string{"together": "none"}
	get(d.ControllerModifyVolume(ctx, &spec.ControllerModifyVolumeRequest{
		VolumeId: r.Name, MutableParameters: alone,
	}))(t)
	if p := get(d.m.Find(ctx, r.Name))(t).Protection; p.Together != "" || !slices.Equal(p.Policies, []string{policy}) {
		t.Errorf("the volume has %+v", p)
	}
	get(d.DeleteVolume(ctx, &spec.DeleteVolumeRequest{VolumeId: r.Name}))(t)
	if left := get(checked(o.API.GetPolicyWithResponse(ctx,
		policy)))(t); left.JSON200.Volumes > 0 {
		t.Error("the policy's snapshot has kept the volume")
	}
	isGone()
}
