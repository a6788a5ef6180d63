package csi

import (
	"strings"
	"testing"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
)

// The cluster has no master key, so a class that asks for encryption gets no volume.
func TestEncryptedClassGetsNoPlainVolume(t *testing.T) {
	t.Parallel()
	d, ctx := newDriver(t, optionsAt(t, api)), t.Context()
	for want, p := range map[string][2]string{
		"master key default is missing": {"encrypt", "Yes"}, "master key a is missing": {"master-key", " a"},
		"must be yes or no": {"encrypt", "aes"}, "key default is missing": {"master-key", ""},
	} {
		r := newRequest()
		r.Parameters[p[0]] = p[1]
		if _, err := d.CreateVolume(ctx, r); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: %v", p, err)
		}
	}
	r := newRequest()
	get(d.CreateVolume(ctx, r))(t)
	r.Parameters["encrypt"] = "true"
	d.gets(codes.AlreadyExists)(d.CreateVolume(ctx, r))
	get(d.DeleteVolume(ctx, &spec.DeleteVolumeRequest{VolumeId: r.Name}))(t)
}
