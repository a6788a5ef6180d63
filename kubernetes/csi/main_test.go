package csi

import (
	"context"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"testing"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"github.com/google/uuid"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"github.com/gravenio/graven"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/test/testcluster"
	"github.com/gravenio/graven/volume/manage"
)

// api is the address of the cluster that all tests share; read-only once they run.
var api string

func TestMain(m *testing.M) {
	os.Exit(testcluster.Main(m, func(c *testcluster.Cluster) error { api = c.URL; return nil }))
}

// get returns a function that returns its value, and ends the test after an error.
func get[T any](v T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

// driver is a controller, as Kubernetes calls it.
type driver struct {
	spec.ControllerClient
	spec.GroupControllerClient
	spec.SnapshotMetadataClient
	t *testing.T
	m *manage.Manager // of an operator
}

// optionsAt returns the options of a manager that uses the API at an address.
func optionsAt(t *testing.T, url string) manage.Options {
	t.Helper()
	c := get(graven.Connect(graven.Config{API: url, Via: "tcp", NoEnvironment: true}))(t)
	t.Cleanup(c.Close)
	return manage.Options{API: c.API(), Daemons: c.Daemons, Hostname: "h1"}
}

func newDriver(t *testing.T, o manage.Options, adjust ...func(*Controller)) *driver {
	t.Helper()
	quiet, dir := slog.New(slog.DiscardHandler), get(os.MkdirTemp("", "s"))(t) // the name of a test can be too long for a socket
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	c := &Controller{API: o.API, Cluster: "graven", MaxSize: 1 << 50, Volumes: get(manage.New(o))(t), Logger: quiet}
	for _, f := range adjust {
		f(c)
	}
	ln := get(net.Listen("unix", filepath.Join(dir, "s")))(t)
	t.Cleanup(wait.Background(t.Context(), func(ctx context.Context) {
		if err := Serve(ctx, ln, Options{Controller: c, Logger: quiet}); err != nil {
			t.Error(err)
		}
	}))
	conn := get(grpc.NewClient("unix://"+ln.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials())))(t)
	t.Cleanup(func() { _ = conn.Close() })
	return &driver{spec.NewControllerClient(conn), spec.NewGroupControllerClient(conn), spec.NewSnapshotMetadataClient(conn), t, get(manage.New(optionsAt(t, api)))(t)}
}

// gets returns a function that checks the code of a call.
func (d *driver) gets(want codes.Code) func(any, error) {
	return func(_ any, err error) {
		d.t.Helper()
		if status.Code(err) != want {
			d.t.Fatalf("got %v, want %v", err, want)
		}
	}
}

// newName returns a name that no other test has, also in another process: the usual sockets carry it.
func newName() string { return "t" + uuid.NewString()[:13] }

func rawDisk(mode spec.VolumeCapability_AccessMode_Mode) []*spec.VolumeCapability {
	return []*spec.VolumeCapability{{AccessType: &spec.VolumeCapability_Block{Block: &spec.VolumeCapability_BlockVolume{}}, AccessMode: &spec.VolumeCapability_AccessMode{Mode: mode}}}
}

func newRequest() *spec.CreateVolumeRequest {
	return &spec.CreateVolumeRequest{
		Name: newName(), CapacityRange: &spec.CapacityRange{RequiredBytes: 1 << 20}, Parameters: map[string]string{"capacity": "64MiB"},
		VolumeCapabilities: rawDisk(spec.VolumeCapability_AccessMode_SINGLE_NODE_WRITER),
	}
}

func (d *driver) newVolume() string {
	d.t.Helper()
	return get(d.CreateVolume(d.t.Context(), newRequest()))(d.t).GetVolume().GetVolumeId()
}
