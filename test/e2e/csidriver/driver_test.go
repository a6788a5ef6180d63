package csidriver

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"github.com/google/go-cmp/cmp"
	"github.com/kubernetes-csi/csi-test/v5/pkg/sanity"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/kubernetes/csi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/nbdload"
	gatewaysocket "github.com/gravenio/graven/volume/gateway/socket"
)

// paperNode stands in for disks and mounts, which need a kernel with the modules. `make disktest` has the real ones.
type paperNode struct {
	csi.Linux
	mu     sync.Mutex
	mounts map[string]csi.Mount
}

func (*paperNode) Attach(_ context.Context, volume string) (string, int64, error) {
	return "/dev/" + volume, 1 << 40, nil
}

func (*paperNode) Detach(context.Context, string) error { return nil }

func (*paperNode) Grow(_, _ string) error { return nil }

func (n *paperNode) All() ([]csi.Mount, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Collect(maps.Values(n.mounts)), nil
}

func (n *paperNode) Mount(device, dir, fs string, _ []string) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.mounts[dir] = csi.Mount{Path: dir, Device: device, FS: fs}
	return nil
}

func (n *paperNode) Bind(source, target string, readOnly bool) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.mounts[target] = csi.Mount{Path: target, Device: n.mounts[source].Device, FS: n.mounts[source].FS, ReadOnly: readOnly}
	return nil
}

func (n *paperNode) Unmount(path string) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.mounts, path)
	return nil
}

// csiHost is a cluster with the driver's controller.
type csiHost struct {
	*e2e.Dev
	spec.ControllerClient
	t          *testing.T
	conn       *grpc.ClientConn
	endpoint   string
	process    *e2e.Process
	parameters map[string]string
}

func newCSIHost(t *testing.T) *csiHost {
	t.Helper()
	h := &csiHost{
		t: t, Dev: e2e.StartDev(t, t.TempDir(), "--daemons", "2", "--pool-size", "1GiB"), endpoint: filepath.Join(t.TempDir(), "c"),
		parameters: map[string]string{"replicas": "1", "capacity": "64MiB"},
	}
	h.startController()
	var err error
	if h.conn, err = grpc.NewClient("unix://"+h.endpoint, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithDefaultCallOptions(grpc.WaitForReady(true))); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = h.conn.Close() })
	h.ControllerClient = spec.NewControllerClient(h.conn)
	return h
}

func (h *csiHost) startController() {
	h.process = e2e.Start(h.t, nil, "csi", "controller", "--api", h.API, "--endpoint", h.endpoint)
	await.Until(h.t, h.process.Stderr, func() bool { return strings.Contains(h.process.Stderr(), "is ready") })
}

// csiSanity is csi-sanity for a controller and a node. It is a program, since it leaves goroutines, and runs once in a process.
func csiSanity() {
	testing.Main(func(_, _ string) (bool, error) { return true, nil }, []testing.InternalTest{{Name: "Sanity", F: func(t *testing.T) {
		dir := t.TempDir()
		c := sanity.NewTestConfig()
		c.ControllerAddress, c.Address = "unix://"+os.Getenv("CONTROLLER"), "unix://"+os.Getenv("NODE")
		c.TargetPath, c.StagingPath = dir+"/target", dir+"/staging"
		c.TestVolumeParameters, c.IdempotentCount = map[string]string{"replicas": "1", "capacity": "64MiB"}, 2
		c.TestVolumeMutableParameters = map[string]string{"iops": "5000"}
		sanity.Test(t, c)
	}}}, nil, nil)
}

func TestCSISanity(t *testing.T) {
	e2e.Long(t)
	h := newCSIHost(t)
	ln, err := net.Listen("unix", filepath.Join(t.TempDir(), "n"))
	if err != nil {
		t.Fatal(err)
	}
	n := &paperNode{mounts: map[string]csi.Mount{}}
	defer wait.Background(t.Context(), func(ctx context.Context) {
		if err := csi.Serve(ctx, ln, csi.Options{Version: "1", Logger: slog.New(slog.DiscardHandler), Node: &csi.Node{Host: "h1", Cluster: "graven", Disks: n, Mounts: n}}); err != nil {
			t.Error(err)
		}
	})()
	cmd := exec.CommandContext(t.Context(), "csi-sanity", "-ginkgo.no-color")
	cmd.Env = append(cmd.Environ(), "CONTROLLER="+h.endpoint, "NODE="+ln.Addr().String())
	out, err := cmd.CombinedOutput()
	_, summary, _ := strings.Cut(string(out), "\nRan ")
	if err != nil || !strings.Contains(summary, "SUCCESS") {
		t.Fatalf("%v\n%s", err, out)
	}
	t.Log("ran", summary)
	if left := e2e.Must(t, "volume", "ls", "--api", h.API); strings.Count(left, "\n") > 1 {
		t.Errorf("volumes are left:\n%s", left)
	}
}

func rawDisk(mode spec.VolumeCapability_AccessMode_Mode) *spec.VolumeCapability {
	return &spec.VolumeCapability{AccessType: &spec.VolumeCapability_Block{Block: &spec.VolumeCapability_BlockVolume{}}, AccessMode: &spec.VolumeCapability_AccessMode{Mode: mode}}
}

func (h *csiHost) request(name string, size int64, from *spec.VolumeContentSource) *spec.CreateVolumeRequest {
	return &spec.CreateVolumeRequest{
		Name: name, CapacityRange: &spec.CapacityRange{RequiredBytes: size}, Parameters: maps.Clone(h.parameters), VolumeContentSource: from,
		VolumeCapabilities: []*spec.VolumeCapability{rawDisk(spec.VolumeCapability_AccessMode_SINGLE_NODE_WRITER)},
	}
}

// gets returns a function that checks the code of a call.
func (h *csiHost) gets(want codes.Code) func(any, error) {
	return func(_ any, err error) {
		h.t.Helper()
		if status.Code(err) != want {
			h.t.Fatalf("got %v, want %v", err, want)
		}
	}
}

func (h *csiHost) publish(volume, host string, mode spec.VolumeCapability_AccessMode_Mode) (any, error) {
	return h.ControllerPublishVolume(h.t.Context(), &spec.ControllerPublishVolumeRequest{VolumeId: volume, NodeId: "host/" + host, VolumeCapability: rawDisk(mode)})
}

// serve starts a node's gateway, and returns a function that runs commands of qemu-io on it.
func (h *csiHost) serve(volume, host string) (*e2e.Process, func(commands ...string) error) {
	socket := filepath.Join(h.t.TempDir(), "s")
	p := e2e.Start(h.t, nil, "volume", "serve", volume, "--api", h.API, "--socket", socket, "--hostname", host, "--migration-listen", "127.0.0.1:0")
	p.Await(h.t, "is ready at")
	return p, func(commands ...string) error {
		args := []string{"-f", "raw", gatewaysocket.Export{Volume: volume, Socket: socket}.URI()}
		for _, c := range commands {
			args = append(args, "-c", c)
		}
		if out, err := exec.Command("qemu-io", args...).CombinedOutput(); err != nil {
			return errors.New(string(out))
		}
		return nil
	}
}

func (h *csiHost) snapshot(volume, name string) string {
	h.t.Helper()
	rsp, err := h.CreateSnapshot(h.t.Context(), &spec.CreateSnapshotRequest{SourceVolumeId: volume, Name: name})
	h.gets(codes.OK)(rsp, err)
	return rsp.GetSnapshot().GetSnapshotId()
}

// delta returns offsets and sizes in KiB.
func (h *csiHost) delta(base, target string, from int64) (got []int64) {
	h.t.Helper()
	stream, err := spec.NewSnapshotMetadataClient(h.conn).GetMetadataDelta(h.t.Context(),
		&spec.GetMetadataDeltaRequest{BaseSnapshotId: base, TargetSnapshotId: target, StartingOffset: from, MaxResults: 2})
	for err == nil {
		var rsp *spec.GetMetadataDeltaResponse
		rsp, err = stream.Recv()
		for _, b := range rsp.GetBlockMetadata() {
			got = append(got, b.GetByteOffset()>>10, b.GetSizeBytes()>>10)
		}
	}
	if !errors.Is(err, io.EOF) {
		h.t.Fatal(err)
	}
	return got
}

// What csi-sanity leaves out: data, fencing, changed blocks, and snapshots without their volume.
func TestCSIData(t *testing.T) {
	e2e.Long(t)
	const once, many = spec.VolumeCapability_AccessMode_SINGLE_NODE_WRITER, spec.VolumeCapability_AccessMode_MULTI_NODE_MULTI_WRITER
	h, ctx := newCSIHost(t), t.Context()
	ok, refused, done := h.gets(codes.OK), h.gets(codes.FailedPrecondition), func(err error) { t.Helper(); h.gets(codes.OK)(nil, err) }
	ok(h.CreateVolume(ctx, h.request("pvc-1", 1<<30, nil)))
	ok(h.publish("pvc-1", "h1", once))
	first, onFirst := h.serve("pvc-1", "h1")
	done(onFirst("write -P 1 0 64k", "write -P 1 900M 4k"))
	monday := h.snapshot("pvc-1", "monday")
	done(onFirst("write -P 2 8k 4k", "write -P 2 2044k 8k", "discard 900M 4k")) // the second crosses a page of the map
	tuesday := h.snapshot("pvc-1", "tuesday")
	if diff := cmp.Diff([]int64{8, 4, 2044, 8, 900 << 10, 4}, h.delta(monday, tuesday, 0)); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff([]int64{2048, 4, 900 << 10, 4}, h.delta(monday, tuesday, 2049<<10)); diff != "" {
		t.Error(diff)
	}
	refused(h.publish("pvc-1", "h2", once))
	refused(h.DeleteVolume(ctx, &spec.DeleteVolumeRequest{VolumeId: "pvc-1"}))

	first.Send(t, syscall.SIGSTOP) // its node is lost, and comes back later
	ok(h.ControllerUnpublishVolume(ctx, &spec.ControllerUnpublishVolumeRequest{VolumeId: "pvc-1", NodeId: "host/h1"}))
	h.process.Send(t, syscall.SIGKILL)
	h.process.Exit(t)
	h.startController()
	ok(h.publish("pvc-1", "h2", once))
	second, onSecond := h.serve("pvc-1", "h2")
	done(onSecond("read -P 2 8k 4k", "write -P 3 0 4k"))
	first.Send(t, syscall.SIGCONT)
	if onFirst("write -P 4 0 4k") == nil {
		t.Error("the lost node can write")
	}
	ok(h.publish("pvc-1", "h1", many)) // a live migration
	refused(h.publish("pvc-1", "h3", many))
	await.Until(t, first.Stderr, func() bool { return onFirst("read -P 3 0 4k", "write -P 5 0 4k") == nil })
	ok(h.CreateVolume(ctx, h.request("pvc-2", 2<<30, &spec.VolumeContentSource{Type: &spec.VolumeContentSource_Volume{Volume: &spec.VolumeContentSource_VolumeSource{VolumeId: "pvc-1"}}})))
	for _, p := range []*e2e.Process{second, first} {
		p.Send(t, syscall.SIGTERM)
		p.Exit(t)
	}
	ok(h.ControllerUnpublishVolume(ctx, &spec.ControllerUnpublishVolumeRequest{VolumeId: "pvc-1"}))
	ok(h.DeleteVolume(ctx, &spec.DeleteVolumeRequest{VolumeId: "pvc-1"}))

	fromMonday := &spec.VolumeContentSource{Type: &spec.VolumeContentSource_Snapshot{Snapshot: &spec.VolumeContentSource_SnapshotSource{SnapshotId: monday}}}
	h.gets(codes.OutOfRange)(h.CreateVolume(ctx, h.request("pvc-3", 1<<20, fromMonday)))
	ok(h.CreateVolume(ctx, h.request("pvc-3", 1<<30, fromMonday)))
	h.gets(codes.AlreadyExists)(h.CreateVolume(ctx, h.request("pvc-3", 1<<30, nil)))
	ok(h.DeleteSnapshot(ctx, &spec.DeleteSnapshotRequest{SnapshotId: monday}))
	ok(h.DeleteSnapshot(ctx, &spec.DeleteSnapshotRequest{SnapshotId: tuesday}))
	if left := e2e.Must(t, "volume", "ls", "--api", h.API); strings.Contains(left, "pvc-1") {
		t.Errorf("the volume outlasts its snapshots:\n%s", left)
	}
	_, onClone := h.serve("pvc-2", "h1")
	done(onClone("read -P 5 0 4k", "read -P 0 1536M 4k"))
	_, onRestored := h.serve("pvc-3", "h1")
	done(onRestored("read -P 1 0 64k"))

	for want, spoil := range map[codes.Code][]func(*spec.CreateVolumeRequest){
		codes.InvalidArgument: {
			func(r *spec.CreateVolumeRequest) { r.Parameters["api"] = "http://127.0.0.1:1" },
			func(r *spec.CreateVolumeRequest) { r.Parameters["replicas"] = "three" },
			func(r *spec.CreateVolumeRequest) {
				r.VolumeCapabilities[0].AccessType, r.VolumeCapabilities[0].AccessMode.Mode = &spec.VolumeCapability_Mount{Mount: &spec.VolumeCapability_MountVolume{}}, many
			},
		},
		codes.OutOfRange: {func(r *spec.CreateVolumeRequest) { r.CapacityRange.RequiredBytes = 1<<63 - 1 }},
		codes.ResourceExhausted: {
			func(r *spec.CreateVolumeRequest) { r.Parameters["replicas"] = "3" },
			func(r *spec.CreateVolumeRequest) {
				r.AccessibilityRequirements = &spec.TopologyRequirement{Requisite: []*spec.Topology{{}}}
			},
		},
	} {
		for _, f := range spoil {
			r := h.request("pvc-4", 1<<30, nil)
			f(r)
			h.gets(want)(h.CreateVolume(ctx, r))
		}
	}
}

// Kubernetes unpublishes a volume by force when it has lost a node, whose pods may go on.
func TestCSIUnpublishFences(t *testing.T) {
	e2e.Long(t)
	h, ctx := newCSIHost(t), t.Context()
	ok := h.gets(codes.OK)
	ok(h.CreateVolume(ctx, h.request("pvc-1", 1<<30, nil)))
	// pod publishes the volume, and returns a function that says whether a client there can still write.
	pod := func(host string) (*e2e.Process, func() bool) {
		ok(h.publish("pvc-1", host, spec.VolumeCapability_AccessMode_SINGLE_NODE_WRITER))
		socket := filepath.Join(t.TempDir(), "s")
		gateway := e2e.Start(t, nil, "volume", "serve", "pvc-1", "--api", h.API, "--socket", socket, "--hostname", host)
		gateway.Await(t, "is ready at")
		c, err := nbdload.Dial(socket)
		ok(nil, err)
		t.Cleanup(func() { _ = c.Close() })
		return gateway, func() bool {
			r := &nbdload.Request{Command: nbdload.Write, Sectors: nbdload.Sectors{First: 0, End: 8}, ID: 1}
			return c.Exchange(r) == nil && r.Answered && r.Code == 0
		}
	}
	unpublish := func(host string) {
		t.Helper()
		ok(h.ControllerUnpublishVolume(ctx, &spec.ControllerUnpublishVolumeRequest{VolumeId: "pvc-1", NodeId: "host/" + host}))
	}
	for i, host := range []string{"h1", "h2", "h3"} {
		gateway, writes := pod(host)
		if unpublish([]string{"h3", "h1", "h2"}[i]); !writes() {
			t.Fatalf("the call for another node has fenced %s", host)
		}
		if host == "h2" {
			gateway.Send(t, syscall.SIGSTOP)
		}
		if host == "h3" { // a controller was killed halfway
			e2e.Must(t, "volume", "takeover", "pvc-1", "--hostname", "csi:unpublished", "--api", h.API)
		}
		unpublish(host)
		if gateway.Send(t, syscall.SIGCONT); writes() {
			t.Errorf("%s can write after the volume was unpublished", host)
		}
	}
	ok(h.DeleteVolume(ctx, &spec.DeleteVolumeRequest{VolumeId: "pvc-1"}))
}
