package life

import (
	"context"
	"encoding/json"
	"log/slog"
	"net"
	"net/http/httptest"
	"os"
	"path"
	"runtime/debug"
	"slices"
	"sync"
	"testing"

	"filippo.io/age"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/gravenio/graven"
	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/auth/masterkey"
	"github.com/gravenio/graven/internal/volumes/targetfile"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/kubernetes/csi"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/testcluster"
	"github.com/gravenio/graven/volume/manage"
)

// world is a cluster that several lives share.
type world struct {
	*testcluster.Cluster
	users map[string]*user
	admin *user
	csi   *grpc.ClientConn // of a controller with ann's rights
	nfs   nfsServers
	used  sync.Map // the kinds of jobs, the operations and the CSI calls that have succeeded

	program string // the path of graven; "" under -short
}

// user is a client of the cluster.
type user struct {
	*manage.Manager
	name    string
	api     *openapi.ClientWithResponses
	volumes *apiclient.Volumes
	cluster *graven.Cluster
}

func TestMain(m *testing.M) {
	if os.Setenv("AWS_ACCESS_KEY_ID", "id") != nil || os.Setenv("AWS_SECRET_ACCESS_KEY", "secret") != nil {
		os.Exit(1)
	}
	debug.SetGCPercent(400)
	os.Exit(m.Run())
}

// get returns a function that returns the value, or ends the test after an error.
func get[T any](v T, err error) func(testing.TB) T {
	return func(tb testing.TB) T {
		tb.Helper()
		if err != nil {
			tb.Fatal(err)
		}
		return v
	}
}

func where[T any](all []T, wanted func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(one T) bool { return !wanted(one) })
}

func newWorld(t *testing.T) *world {
	w := &world{users: map[string]*user{}}
	w.Cluster = testcluster.WithTenants(t, slog.New(slog.NewJSONHandler(auditLog{w}, nil)), "ann", "bob")
	for _, name := range []string{"admin", "ann", "bob"} {
		c := get(w.Connect(name))(t)
		t.Cleanup(c.Close)
		m := get(manage.New(manage.Options{API: c.API(), Daemons: c.Daemons, Hostname: "h1", Targets: w.Targets()}))(t)
		w.users[name] = &user{m, name, c.API(), apiclient.NewVolumes(c.API(), nil), c}
	}
	w.admin = w.users["admin"]
	for _, name := range []string{"first", "second"} {
		get(0, masterkey.Folder(w.MasterKeys()).Add(name, masterkey.New()))(t)
	}
	w.startController(t)
	return w
}

func (w *world) startController(t *testing.T) {
	ann, quiet := w.users["ann"], slog.New(slog.DiscardHandler)
	c := &csi.Controller{API: ann.api, Cluster: "graven", MaxSize: 1 << 40, Volumes: ann.Manager, Logger: quiet}
	c.Shares = &w.nfs
	ln := get(net.Listen("tcp", "127.0.0.1:0"))(t)
	t.Cleanup(wait.Background(t.Context(), func(ctx context.Context) {
		if err := csi.Serve(ctx, ln, csi.Options{Controller: c, Logger: quiet}); err != nil {
			t.Error(err)
		}
	}))
	note := func(
		ctx context.Context, method string, in, out any, c *grpc.ClientConn, call grpc.UnaryInvoker,
		o ...grpc.CallOption,
	) error {
		w.used.Store(path.Base(method), true)
		return call(ctx, method, in, out, c, o...)
	}
	plain := grpc.WithTransportCredentials(insecure.NewCredentials())
	w.csi = get(grpc.NewClient("passthrough:///"+ln.Addr().String(), plain, grpc.WithUnaryInterceptor(note)))(t)
	t.Cleanup(func() { _ = w.csi.Close() })
}

// auditLog notes the operations that have succeeded.
type auditLog struct{ *world }

func (a auditLog) Write(line []byte) (int, error) {
	var record struct{ Operation, Outcome string }
	err := json.Unmarshal(line, &record)
	if record.Outcome == "done" {
		a.used.Store(record.Operation, true)
	}
	return len(line), err
}

func (w *world) newTarget(t *testing.T, name string, inS3 bool) *target {
	made := &target{name: name, opened: map[string][]byte{}}
	made.dir = t.TempDir()
	made.place = made.dir
	if inS3 {
		s3 := httptest.NewServer(made)
		t.Cleanup(s3.Close)
		made.place = "s3://backups?region=us-east-1&endpoint=" + s3.URL
	}
	get(w.admin.InitTarget(t.Context(), name, made.place))(t)
	made.key = get(age.ParseX25519Identity(get(targetfile.Folder(w.Targets()).Read(name))(t).Identity))(t)
	return made
}
