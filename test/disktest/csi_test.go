package disktest

import (
	"strings"
	"syscall"
	"testing"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"github.com/kubernetes-csi/csi-test/v5/pkg/sanity"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
)

func dial(t *testing.T, socket string) *grpc.ClientConn {
	t.Helper()
	conn, err := grpc.NewClient("unix://"+socket, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithDefaultCallOptions(grpc.WaitForReady(true)))
	must(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

func capability(fs string) *spec.VolumeCapability {
	c := &spec.VolumeCapability{
		AccessType: &spec.VolumeCapability_Mount{Mount: &spec.VolumeCapability_MountVolume{FsType: fs}},
		AccessMode: &spec.VolumeCapability_AccessMode{Mode: spec.VolumeCapability_AccessMode_SINGLE_NODE_WRITER},
	}
	if fs == "" {
		c.AccessType = &spec.VolumeCapability_Block{Block: &spec.VolumeCapability_BlockVolume{}}
	}
	return c
}

// csiNode calls the driver as Kubernetes does, and kills it between the calls.
func csiNode(t *testing.T) {
	ctx, parameters := t.Context(), map[string]string{"replicas": "1", "capacity": "64MiB", "store": "/disk/store"}
	background(t, "controller", "csi", "controller", "--endpoint", "/tmp/controller")
	kill := background(t, "node", "csi", "node", "--endpoint", "/tmp/node")
	controller, node := spec.NewControllerClient(dial(t, "/tmp/controller")), spec.NewNodeClient(dial(t, "/tmp/node"))
	ok := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatalf("%v\n%s", err, story())
		}
	}
	refused := func(with string) func(any, error) {
		return func(_ any, err error) {
			t.Helper()
			if status.Code(err) != codes.FailedPrecondition || !strings.Contains(err.Error(), with) {
				t.Fatalf("got %v, want %q", err, with)
			}
		}
	}
	killed := func() {
		kill()
		kill = background(t, "node", "csi", "node", "--endpoint", "/tmp/node")
		_, _ = node.NodeGetCapabilities(ctx, &spec.NodeGetCapabilitiesRequest{}) // it may still go to the connection that has ended
	}
	stage := func(fs string) (any, error) {
		return node.NodeStageVolume(ctx, &spec.NodeStageVolumeRequest{VolumeId: "pvc", StagingTargetPath: "/mnt/staged", VolumeCapability: capability(fs)})
	}
	publish := func(fs string) (any, error) {
		return node.NodePublishVolume(ctx, &spec.NodePublishVolumeRequest{VolumeId: "pvc", StagingTargetPath: "/mnt/staged", TargetPath: "/mnt/pod", VolumeCapability: capability(fs)})
	}
	unpublish := func() (any, error) {
		return node.NodeUnpublishVolume(ctx, &spec.NodeUnpublishVolumeRequest{VolumeId: "pvc", TargetPath: "/mnt/pod"})
	}
	sh(t, "mkdir /mnt/staged")
	ok(controller.CreateVolume(ctx, &spec.CreateVolumeRequest{
		Name: "pvc", CapacityRange: &spec.CapacityRange{RequiredBytes: 320 << 20}, Parameters: parameters, VolumeCapabilities: []*spec.VolumeCapability{capability("xfs")},
	}))
	ok(controller.ControllerPublishVolume(ctx, &spec.ControllerPublishVolumeRequest{VolumeId: "pvc", NodeId: "host/h1", VolumeCapability: capability("xfs")}))
	for i, fs := range []string{"xfs", "ext4"} {
		for range 2 {
			ok(publish(fs)) // it stages, too
			ok(stage(fs))
			killed()
		}
		w, size := write("/mnt/pod"), &spec.CapacityRange{RequiredBytes: int64(500+200*i) << 20}
		restart(t, "graven-volume@pvc", syscall.SIGKILL)
		w.more(t)
		ok(controller.ControllerExpandVolume(ctx, &spec.ControllerExpandVolumeRequest{VolumeId: "pvc", CapacityRange: size}))
		ok(node.NodeExpandVolume(ctx, &spec.NodeExpandVolumeRequest{VolumeId: "pvc", VolumePath: "/mnt/pod", StagingTargetPath: "/mnt/staged", CapacityRange: size}))
		stats, err := node.NodeGetVolumeStats(ctx, &spec.NodeGetVolumeStatsRequest{VolumeId: "pvc", VolumePath: "/mnt/pod"})
		if ok(stats, err); stats.GetUsage()[0].GetTotal() < size.GetRequiredBytes()*4/5 {
			t.Errorf("%s has not grown: %v", fs, stats)
		}
		w.stop.Store(true)
		must(t, <-w.ended)
		check(t, "/mnt/staged", w.written.Load())
		ok(unpublish())
		sh(t, "umount /mnt/staged")
		refused("correct the fsType")(stage([]string{"ext4", "xfs"}[i]))
		ok(publish("")) // as a raw disk
		sh(t, "dd if=/dev/zero of=/mnt/pod bs=4096 count=1 oflag=direct")
		refused("has data")(stage(fs))
		sh(t, "blkdiscard /mnt/pod")
		ok(unpublish())
	}
	ok(publish("")) // a file system that was too small for a journal, on a disk that has grown since
	sh(t, "mkfs.ext4 -m0 -b 4096 /mnt/pod 4M")
	ok(unpublish())
	ok(stage("ext4"))
	sh(t, "ls -d /proc/fs/jbd2/$(basename $(realpath /run/graven/disks/pvc/disk))-* && umount /mnt/staged")
	readOnly := &spec.NodePublishVolumeRequest{VolumeId: "pvc", StagingTargetPath: "/mnt/staged", TargetPath: "/mnt/pod", VolumeCapability: capability(""), Readonly: true}
	ok(node.NodePublishVolume(ctx, readOnly))
	fails(t, "dd if=/dev/zero of=/mnt/pod bs=4096 count=1 oflag=direct", "")
	fails(t, "blkdiscard /mnt/pod", "")
	readOnly.TargetPath, readOnly.Readonly = "/mnt/other", false
	refused("the same readOnly")(node.NodePublishVolume(ctx, readOnly))
	ok(unpublish())
	sh(t, "dd if=/dev/zero of=/run/graven/disks/pvc/disk bs=4096 count=1 oflag=direct")
	for range 2 {
		ok(node.NodeUnstageVolume(ctx, &spec.NodeUnstageVolumeRequest{VolumeId: "pvc", StagingTargetPath: "/mnt/staged"}))
	}
	ok(controller.ControllerUnpublishVolume(ctx, &spec.ControllerUnpublishVolumeRequest{VolumeId: "pvc", NodeId: "host/h1"}))
	ok(controller.DeleteVolume(ctx, &spec.DeleteVolumeRequest{VolumeId: "pvc"}))
	if *whole {
		c := sanity.NewTestConfig()
		c.ControllerAddress, c.Address, c.TargetPath, c.StagingPath = "unix:///tmp/controller", "unix:///tmp/node", "/mnt/target", "/mnt/staging"
		c.TestVolumeParameters, c.IdempotentCount, c.TestVolumeSize, c.TestVolumeExpandSize = parameters, 1, 64<<20, 128<<20
		c.TestVolumeMutableParameters = map[string]string{"iops": "5000"}
		sanity.Test(t, c)
	}
	sh(t, `[ -z "$(ls /run/graven/disks /disk/store | grep -v -e : -e graven -e '^$')" ] && ! grep /mnt /proc/mounts`)
}
