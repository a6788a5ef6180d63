package csi

import (
	"testing"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
)

func TestCapacity(t *testing.T) {
	t.Parallel()
	o := optionsAt(t, api)
	d := newDriver(t, o)
	disks := get(o.API.GetStatusWithResponse(t.Context()))(t).JSON200.StoreBytes.Size
	with := func(key, value string) *spec.GetCapacityRequest {
		return &spec.GetCapacityRequest{Parameters: map[string]string{key: value}}
	}
	for name, c := range map[string]struct {
		r           *spec.GetCapacityRequest
		least, most int64
	}{
		"the default store":    {&spec.GetCapacityRequest{}, 1, disks / 2},
		"as a provisioner":     {&spec.GetCapacityRequest{AccessibleTopology: topologyOf("graven"), VolumeCapabilities: rawDisk(spec.VolumeCapability_AccessMode_UNKNOWN)}, 1, disks / 2},
		"a folder":             {with("store", t.TempDir()), 1 << 50, 1 << 50},
		"another cluster":      {&spec.GetCapacityRequest{AccessibleTopology: topologyOf("other")}, 0, 0},
		"a mode that it lacks": {&spec.GetCapacityRequest{VolumeCapabilities: rawDisk(spec.VolumeCapability_AccessMode_MULTI_NODE_READER_ONLY)}, 0, 0},
		"too many replicas":    {with("replicas", "4"), 0, 0},
		"too large a log":      {with("capacity", "8GiB"), 0, 0},
		"another medium":       {with("media", "pmem"), 0, 0},
		"another label":        {with("label", "zone=z9"), 0, 0},
	} {
		got := get(d.GetCapacity(t.Context(), c.r))(t)
		if free := got.GetAvailableCapacity(); free < c.least || free > c.most || (free == 0) != (got.GetMaximumVolumeSize().GetValue() == 0) {
			t.Errorf("%s: %v, want %d to %d bytes", name, got, c.least, c.most)
		}
	}
	d.gets(codes.InvalidArgument)(d.GetCapacity(t.Context(), with("replicas", "three")))
}
