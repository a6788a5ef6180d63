package manage_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"sync"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

// startGateway serves the volume until stop is called, or the test ends.
func (d *disk) startGateway(o manage.GatewayOptions) (stop func()) {
	d.t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	ready, ended := make(chan struct{}), make(chan error, 1)
	go func() { ended <- d.Serve(ctx, d.name, o, func(manage.Served) error { close(ready); return nil }) }()
	select {
	case <-ready:
	case err := <-ended:
		d.t.Fatalf("the gateway has not started: %v", err)
	}
	stop = sync.OnceFunc(func() {
		cancel()
		if err := <-ended; err != nil {
			d.t.Error(err)
		}
	})
	d.t.Cleanup(stop)
	return stop
}

// connectGuest connects this process to a gateway, which takes all its connections for one guest.
func (d *disk) connectGuest(o manage.GatewayOptions) *nbdDisk { return dialNBD(d.t, o.Socket, d.name) }

// writes reports whether the gateway acknowledges a write of the first block.
func (d *nbdDisk) writes(b byte) bool { return errorOf(d.WriteAt(filled(b, 4096), 0)) == nil }

func (d *disk) list(action openapi.HostAction) {
	d.t.Helper()
	get(d.AddHost(d.t.Context(), d.name, "", action))(d.t)
}

// writeElsewhere has a program with a socket of its own write 2.
func (d *disk) writeElsewhere() {
	d.t.Helper()
	o := socketIn(d.t)
	o.Takeover = true
	v := d.open(o)
	get(v.WriteAt(filled(2, 4096), 0))(d.t)
	must(d.t, v.Close())
	get(d.RemoveHost(d.t.Context(), d.name, "", ""))(d.t)
}

// A gateway stops under its guest. The guest continues with the next gateway, unless the disk may have changed.
func TestStaleGuestNeverWrites(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		meanwhile func(a, b *disk, at manage.GatewayOptions)
		continues bool
	}{
		"a snapshot":        {func(a, _ *disk, _ manage.GatewayOptions) { get(a.CreateSnapshot(a.t.Context(), a.at("s")))(a.t) }, true},
		"a takeover undone": {func(a, b *disk, _ manage.GatewayOptions) { b.list(openapi.HostTakeover); a.list(openapi.HostTakeover) }, true},
		"another host":      {func(_, b *disk, _ manage.GatewayOptions) { b.writeElsewhere() }, false},
		"another socket":    {func(a, _ *disk, _ manage.GatewayOptions) { a.startGateway(socketIn(a.t))() }, false},
		"another host, then another socket": {func(a, b *disk, _ manage.GatewayOptions) {
			b.writeElsewhere()
			a.startGateway(socketIn(a.t))()
		}, false},
		"another host, then a program": {func(a, b *disk, _ manage.GatewayOptions) { b.writeElsewhere(); a.want(2, 0, 4096) }, false},
		"another volume of its name": {func(a, _ *disk, _ manage.GatewayOptions) {
			ctx := a.t.Context()
			get(a.RemoveHost(ctx, a.name, "", ""))(a.t)
			get(a.Delete(ctx, a.name, manage.DeleteOptions{}))(a.t)
			get(a.Create(ctx, a.name, small(16<<20)))(a.t)
		}, false},
		"a failed migration, then another host": {func(a, b *disk, at manage.GatewayOptions) {
			stop := a.startGateway(at)
			b.list(openapi.HostJoin)
			stop()
			a.startGateway(at)() // it has seen both hosts
			b.writeElsewhere()
			a.list(openapi.HostTakeover)
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, at := newDisk(t, small(16<<20)), socketIn(t)
			stop := a.startGateway(at)
			if !a.connectGuest(at).writes(1) {
				t.Fatal("the first write has failed")
			}
			stop()
			c.meanwhile(a, a.on("h2"), at)
			a.startGateway(at)
			if got := a.connectGuest(at).writes(3); got != c.continues {
				t.Errorf("the guest's write is acknowledged: %v, want %v", got, c.continues)
			}
		})
	}
}

func TestTakeoverSparesALocalGuest(t *testing.T) {
	t.Parallel()
	for name, before := range map[string]func(*disk, manage.GatewayOptions){
		"the lock file is readable": func(*disk, manage.GatewayOptions) {},
		"the lock file is unreadable": func(d *disk, at manage.GatewayOptions) {
			must(d.t, os.WriteFile(at.Socket+".lock", []byte("{"), 0o600))
		},
		"the lock file is hidden":  func(d *disk, at manage.GatewayOptions) { must(d.t, os.Remove(at.Socket+".lock")) },
		"the host is listed again": func(d *disk, _ manage.GatewayOptions) { d.list(openapi.HostTakeover) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d, at := newDisk(t, small(16<<20)), socketIn(t)
			d.startGateway(at)
			guest := d.connectGuest(at)
			before(d, at)
			v, err := d.Open(t.Context(), d.name, manage.GatewayOptions{Takeover: true})
			if err == nil {
				must(t, v.Close())
				t.Fatal("the program has taken the volume")
			}
			if wantKind(t, "the takeover", err, manage.ErrInUse); !guest.writes(1) {
				t.Error("the guest can't write")
			}
		})
	}
}

// The gateway ends under its guest after the command has looked for guests.
func TestGatewayEndsDuringACommand(t *testing.T) {
	t.Parallel()
	for name, command := range map[string]func(*manage.Manager, string) error{
		"delete": func(m *manage.Manager, v string) error {
			return errorOf(m.Delete(t.Context(), v, manage.DeleteOptions{Snapshots: true}))
		},
		"rename": func(m *manage.Manager, v string) error { return errorOf(m.Rename(t.Context(), v, newName())) },
		"rollback": func(m *manage.Manager, v string) error {
			return errorOf(m.Rollback(t.Context(), manage.SnapshotName{Volume: v, Snapshot: "s"}, manage.RollbackOptions{}))
		},
		"shrink": func(m *manage.Manager, v string) error {
			return errorOf(m.Resize(t.Context(), v, 1<<20, manage.ResizeOptions{Shrink: true}))
		},
		"import": func(m *manage.Manager, v string) error {
			return errorOf(m.Import(t.Context(), v, pipe(filled(1, 4096)), manage.ImportOptions{Replace: true}))
		},
		"block size": func(m *manage.Manager, v string) error {
			return errorOf(m.Set(t.Context(), v, manage.SetOptions{BlockSize: 4096}))
		},
	} {
		d, at := newDisk(t, small(2<<20)), socketIn(t)
		d.snapshot("s")
		stop, forward := d.startGateway(at), httputil.NewSingleHostReverseProxy(get(url.Parse(api))(t))
		d.connectGuest(at)
		proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method != http.MethodGet {
				stop()
			}
			forward.ServeHTTP(w, r)
		}))
		t.Cleanup(proxy.Close)
		wantKind(t, name, command(managerAt(t, proxy.URL, "h1"), d.name), manage.ErrInUse)
	}
}
