package csi

import (
	"context"
	"errors"
	"net"
	"path/filepath"
	"testing"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/test/latewrites"
	"github.com/gravenio/graven/volume/frontend/nbd"
	"github.com/gravenio/graven/volume/manage"
)

// diskOn serves a volume as a node's unit does, and connects to it.
func diskOn(t *testing.T, host, volume string) latewrites.Conn {
	t.Helper()
	o, ready, socket := optionsAt(t, api), make(chan error, 2), filepath.Join(t.TempDir(), "s")
	o.Hostname = host
	m := get(manage.New(o))(t)
	t.Cleanup(wait.Background(t.Context(), func(ctx context.Context) {
		ready <- m.Serve(ctx, volume, manage.GatewayOptions{Socket: socket}, func(manage.Served) error { ready <- nil; return nil })
	}))
	if err := <-ready; err != nil {
		t.Fatal(err)
	}
	link := get(nbd.NewLink(t.Context(), get(net.Dial("unix", socket))(t), volume))(t)
	t.Cleanup(func() { _ = link.Close() })
	return latewrites.Conn{Conn: link}
}

func TestSharedVolume(t *testing.T) {
	t.Parallel()
	d, r, ctx := newDriver(t, optionsAt(t, api)), newRequest(), t.Context()
	r.VolumeCapabilities, r.Parameters["shared"] = rawDisk(spec.VolumeCapability_AccessMode_MULTI_NODE_MULTI_WRITER), "perhaps"
	d.gets(codes.InvalidArgument)(d.CreateVolume(ctx, r))
	r.Parameters["shared"] = "yes"
	d.gets(codes.OK)(d.CreateVolume(ctx, r))
	r.Parameters["shared"] = " tRUE"
	d.gets(codes.OK)(d.CreateVolume(ctx, r))
	publish := func(host string) latewrites.Conn {
		d.gets(codes.OK)(d.ControllerPublishVolume(ctx, &spec.ControllerPublishVolumeRequest{VolumeId: r.GetName(), NodeId: nodePrefix + host, VolumeCapability: r.GetVolumeCapabilities()[0]}))
		return diskOn(t, host, r.GetName())
	}
	n1, n2, n3 := publish("n1"), publish("n2"), publish("n3")
	d.gets(codes.OK)(nil, errors.Join(n1.Put(0, 1), n2.Put(0, 2), n3.Put(0, 3), n1.Put(0, 4)))
	d.gets(codes.FailedPrecondition)(d.DeleteVolume(ctx, &spec.DeleteVolumeRequest{VolumeId: r.GetName()}))

	d.gets(codes.OK)(d.ControllerUnpublishVolume(ctx, &spec.ControllerUnpublishVolumeRequest{VolumeId: r.GetName(), NodeId: nodePrefix + "n2"}))
	if err := n2.Put(0, 5); !errors.Is(err, latewrites.ErrRefused) || get(n3.Get(0))(t) != 4 || get(publish("n2").Get(0))(t) != 4 {
		t.Errorf("a write of a node that was unpublished: %v", err)
	}
	d.gets(codes.OK)(d.ControllerUnpublishVolume(ctx, &spec.ControllerUnpublishVolumeRequest{VolumeId: r.GetName()}))
	d.gets(codes.OK)(d.DeleteVolume(ctx, &spec.DeleteVolumeRequest{VolumeId: r.GetName()}))
}
