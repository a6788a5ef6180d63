package manage_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync/atomic"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/copies/mirror"
	"github.com/gravenio/graven/volume/manage"
)

func TestManyGoroutines(t *testing.T) {
	t.Parallel()
	const writers, share = 16, 64 << 10
	d := newDisk(t, small(writers*share))
	v := d.open(manage.GatewayOptions{})
	var running errgroup.Group
	for i := range int64(writers) {
		running.Go(func() error {
			for off := i * share; off < (i+1)*share; off += 2 * manage.SectorSize { // neighbours share blocks
				if _, err := v.WriteAt(filled(byte(i+1), 2*manage.SectorSize), off); err != nil {
					return err
				}
			}
			return v.Discard(t.Context(), i*share, manage.BlockSize)
		})
	}
	must(t, running.Wait())
	must(t, v.Close())
	v = d.open(manage.GatewayOptions{})
	for i := range int64(writers) {
		wantFilled(t, v, 0, i*share, manage.BlockSize)
		wantFilled(t, v, byte(i+1), i*share+manage.BlockSize, share-manage.BlockSize)
	}
}

func TestBadRequestsChangeNothing(t *testing.T) {
	t.Parallel()
	const size = 1 << 20
	v, ctx := newDisk(t, small(size)).open(manage.GatewayOptions{}), t.Context()
	get(v.WriteAt(filled(1, size), 0))(t)
	for _, c := range []struct {
		off  int64
		n    int
		kind error
	}{
		{size - 1, 2, manage.ErrRange},
		{-4096, 4096, manage.ErrRange},
		{size, 4096, manage.ErrRange},
		{size - 4096, 8192, manage.ErrRange},
		{math.MaxInt64 - 4095, 8192, manage.ErrRange},
	} {
		what := fmt.Sprintf(" %d bytes at %d", c.n, c.off)
		wantKind(t, "read"+what, errorOf(v.ReadAt(make([]byte, c.n), c.off)), c.kind)
		wantKind(t, "write"+what, errorOf(v.WriteAt(filled(2, c.n), c.off)), c.kind)
		wantKind(t, "discard"+what, v.Discard(ctx, c.off, int64(c.n)), c.kind)
	}
	wantKind(t, "discard a sector", v.Discard(ctx, 0, 512), manage.ErrUnaligned)
	wantKind(t, "discard a negative length", v.Discard(ctx, 8192, -4096), manage.ErrRange)
	get(v.WriteAt(nil, size))(t)

	ended, cancel := context.WithCancel(ctx)
	cancel()
	wantKind(t, "write after the context has ended", errorOf(v.WriteAtContext(ended, filled(2, 4096), 0)), context.Canceled)
	wantKind(t, "read after the context has ended", errorOf(v.ReadAtContext(ended, make([]byte, 4096), 0)), context.Canceled)
	wantKind(t, "discard after the context has ended", v.Discard(ended, 0, 4096), context.Canceled)
	wantFilled(t, v, 1, 0, size)

	must(t, v.Close())
	wantKind(t, "read after Close", errorOf(v.ReadAt(make([]byte, 512), 0)), manage.ErrClosed)
	wantKind(t, "write after Close", errorOf(v.WriteAtContext(ctx, filled(2, 512), 0)), manage.ErrClosed)
}

func TestVolumeOutlastsTheContextOfOpen(t *testing.T) {
	t.Parallel()
	d := newDisk(t, small(1<<20))
	ctx, cancel := context.WithCancel(t.Context())
	v := get(d.Open(ctx, d.name, manage.GatewayOptions{}))(t)
	cancel()
	get(v.WriteAt(filled(1, 4096), 0))(t)
	must(t, v.Close())
	wantKind(t, "open after the context has ended", errorOf(d.Open(ctx, d.name, manage.GatewayOptions{})), context.Canceled)
	d.want(1, 0, 4096)
}

// writeUntilItFails writes one block after another. It closes begun after the first write, and
// returns how many writes were acknowledged.
func writeUntilItFails(v *manage.Volume, begun chan<- struct{}) (acknowledged int64, err error) {
	for ; ; acknowledged++ {
		block := binary.BigEndian.AppendUint64(make([]byte, manage.BlockSize-8), uint64(acknowledged+1))
		_, err := v.WriteAt(block, acknowledged*manage.BlockSize%v.Size())
		if acknowledged == 0 {
			close(begun)
		}
		if err != nil {
			return acknowledged, err
		}
	}
}

// wantWrites checks the newest writes of writeUntilItFails.
func wantWrites(t *testing.T, v *manage.Volume, acknowledged int64) {
	t.Helper()
	block := make([]byte, manage.BlockSize)
	for i := max(0, acknowledged-v.Size()/manage.BlockSize+1); i < acknowledged; i++ { // the write that failed may have replaced the oldest
		get(v.ReadAt(block, i*manage.BlockSize%v.Size()))(t)
		if got := binary.BigEndian.Uint64(block[manage.BlockSize-8:]); got != uint64(i+1) {
			t.Fatalf("write %d of %d was acknowledged, and its block has write %d", i+1, acknowledged, got)
		}
	}
}

// However a volume ends under a writer, the error has a kind, and no acknowledged write is lost.
func TestEndUnderAWriter(t *testing.T) {
	t.Parallel()
	takeover := func(host string) func(*testing.T, *disk, *manage.Volume) *manage.Volume {
		return func(t *testing.T, d *disk, _ *manage.Volume) *manage.Volume {
			o := socketIn(t)
			wantKind(t, "open without a takeover", errorOf(d.on(host).Open(t.Context(), d.name, o)), manage.ErrInUse)
			o.Takeover = true
			return d.on(host).open(o)
		}
	}
	for name, c := range map[string]struct {
		end  func(*testing.T, *disk, *manage.Volume) *manage.Volume
		kind error
	}{
		"another host":    {takeover("h2"), manage.ErrFenced},
		"another process": {takeover("h1"), manage.ErrFenced},
		"Close": {func(t *testing.T, d *disk, v *manage.Volume) *manage.Volume {
			must(t, v.Close())
			return d.open(manage.GatewayOptions{})
		}, manage.ErrClosed},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDisk(t, small(1<<20))
			v := d.open(manage.GatewayOptions{})
			var acknowledged int64
			var writer errgroup.Group
			begun := make(chan struct{})
			writer.Go(func() (err error) {
				acknowledged, err = writeUntilItFails(v, begun)
				return err
			})
			<-begun
			next := c.end(t, d, v)
			wantKind(t, "the writer's end", writer.Wait(), c.kind)
			wantKind(t, "a later read", errorOf(v.ReadAt(make([]byte, 512), 0)), c.kind)
			wantWrites(t, next, acknowledged)
		})
	}
}

// A program that was fenced knows an older disk. It has to open the volume again.
func TestFencedVolumeStaysFenced(t *testing.T) {
	t.Parallel()
	d := newDisk(t, small(1<<20))
	v := d.open(manage.GatewayOptions{})
	get(v.WriteAt(filled(1, 4096), 0))(t)
	o := socketIn(t)
	o.Takeover = true
	other := d.on("h2").open(o)
	get(other.WriteAt(filled(2, 4096), 0))(t)
	wantKind(t, "a write after the takeover", errorOf(v.WriteAt(filled(3, 4096), 0)), manage.ErrFenced)
	must(t, other.Close())
	get(d.AddHost(t.Context(), d.name, "", openapi.HostTakeover))(t)
	wantKind(t, "a write after the volume has returned", errorOf(v.WriteAt(filled(3, 4096), 0)), manage.ErrFenced)
	must(t, v.Close())
	d.want(2, 0, 4096)
}

func TestOpenRefuses(t *testing.T) {
	t.Parallel()
	d, ctx := newDisk(t, small(1<<20)), t.Context()
	wantKind(t, "no such volume", errorOf(d.Open(ctx, newName(), manage.GatewayOptions{})), manage.ErrNotFound)
	wantKind(t, "ports that are none", errorOf(d.Open(ctx, d.name, manage.GatewayOptions{MigrationListen: "any"})), manage.ErrInvalid)
	v := d.open(manage.GatewayOptions{})
	wantKind(t, "a second open", errorOf(d.Open(ctx, d.name, manage.GatewayOptions{})), manage.ErrInUse)
	get(v.WriteAt(filled(1, 4096), 0))(t)
	must(t, v.Close())
	get(d.AddHost(ctx, d.name, "h2", openapi.HostEnter))(t)
	wantKind(t, "pinned to another host", errorOf(d.Open(ctx, d.name, manage.GatewayOptions{})), manage.ErrInUse)
	get(d.RemoveHost(ctx, d.name, "h2", ""))(t)
	d.want(1, 0, 4096)
}

// managerBehindAProxy returns a manager for host h1, which a test can cut off from the API.
func managerBehindAProxy(t *testing.T) (_ *manage.Manager, cut func(bool)) {
	var down atomic.Bool
	forward := httputil.NewSingleHostReverseProxy(get(url.Parse(api))(t))
	forward.ErrorHandler = func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) }
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if down.Load() {
			panic(http.ErrAbortHandler)
		}
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)
	return managerAt(t, proxy.URL, "h1"), func(cut bool) {
		down.Store(cut)
		proxy.CloseClientConnections()
	}
}

// An open volume needs no control plane. Operations say that it is unavailable.
func TestNoControlPlane(t *testing.T) {
	t.Parallel()
	d, ctx := newDisk(t, small(1<<20)), t.Context()
	m, cut := managerBehindAProxy(t)
	v := get(m.Open(ctx, d.name, manage.GatewayOptions{}))(t)
	cut(true)
	get(v.WriteAt(filled(1, 4096), 0))(t)
	wantFilled(t, v, 1, 0, 4096)
	wantKind(t, "open", errorOf(m.Open(ctx, d.name, socketIn(t))), manage.ErrUnavailable)
	wantKind(t, "snapshot", errorOf(m.CreateSnapshot(ctx, d.at("a"))), manage.ErrUnavailable)
	wantKind(t, "create", errorOf(m.Create(ctx, newName(), small(4096))), manage.ErrUnavailable)
	cut(false)
	must(t, v.Close())
	d.want(1, 0, 4096)
}

// The program is a gateway like any other: it grows the disk for other clients, serves snapshots
// over NBD, and keeps operations out that would change the disk under it.
func TestOpenVolumeIsAGateway(t *testing.T) {
	t.Parallel()
	d, ctx := newDisk(t, small(1<<20)), t.Context()
	v := d.open(manage.GatewayOptions{})
	if r := get(d.Resize(ctx, d.name, 2<<20, manage.ResizeOptions{}))(t); !r.Served || r.FormerSize != 1<<20 || v.Size() != 2<<20 {
		t.Errorf("resized: %+v, and the open volume has %d bytes", r, v.Size())
	}
	get(v.WriteAt(filled(1, 4096), 1<<20))(t)
	get(d.CreateSnapshot(ctx, d.at("a")))(t)
	var raw bytes.Buffer
	get(d.Export(ctx, d.at("a"), &raw, manage.ExportOptions{Raw: true}))(t)
	wantFilled(t, bytes.NewReader(raw.Bytes()), 1, 1<<20, 4096)

	wantKind(t, "roll back", errorOf(d.Rollback(ctx, d.at("a"), manage.RollbackOptions{})), manage.ErrInUse)
	wantKind(t, "shrink", errorOf(d.Resize(ctx, d.name, 4096, manage.ResizeOptions{Shrink: true})), manage.ErrInUse)
	wantKind(t, "import", errorOf(d.Import(ctx, d.name, manage.Image{Reader: &raw}, manage.ImportOptions{Replace: true})), manage.ErrInUse)
	wantKind(t, "delete", errorOf(d.Delete(ctx, d.name, manage.DeleteOptions{Snapshots: true})), manage.ErrInUse)
	wantKind(t, "rename", errorOf(d.Rename(ctx, d.name, newName())), manage.ErrInUse)
	get(v.WriteAt(filled(2, 4096), 0))(t)
}

// A guest whose gateway restarts has the disk in its caches. No program may write meanwhile.
func TestOpenSparesAWaitingGuest(t *testing.T) {
	t.Parallel()
	d, o := newDisk(t, small(1<<20)), socketIn(t)
	serving, stop := context.WithCancel(t.Context())
	must(t, d.Serve(serving, d.name, o, func(manage.Served) error {
		go func() {
			defer stop()
			guest := dialNBD(t, o.Socket, d.name) // it is this process, which outlasts the gateway
			if _, err := guest.WriteAt(filled(1, 4096), 0); err != nil {
				t.Error(err)
			}
		}()
		return nil
	}))
	for what, o := range map[string]manage.GatewayOptions{"its socket": o, "another socket": socketIn(t)} {
		v, err := d.Open(t.Context(), d.name, o)
		if wantKind(t, "open at "+what, err, manage.ErrInUse); err == nil {
			must(t, v.Close())
		}
	}
}

// The first write on the target of a migration would fence the source.
func TestOpenRefusesAMigration(t *testing.T) {
	t.Parallel()
	d := newDisk(t, small(1<<20))
	source := d.open(socketIn(t))
	get(d.AddHost(t.Context(), d.name, "h2", openapi.HostJoin))(t)
	v, err := d.on("h2").Open(t.Context(), d.name, socketIn(t))
	if wantKind(t, "open on the target", err, manage.ErrInUse); err == nil {
		must(t, v.Close())
	}
	get(source.WriteAt(filled(1, 4096), 0))(t)
}

// closeMonitor reports that a gateway closes its volume.
type closeMonitor chan struct{}

func (closeMonitor) Observe(*volume.Request)                                            {}
func (closeMonitor) Opened(func() volume.Stats, func() mirror.Progress, *replog.Writer) {}
func (m closeMonitor) Closed()                                                          { close(m) }

// The usual reason for a takeover is that the host is cut off from the control plane. A gateway
// then lets requests wait until it learns where the volume is, but a program must get an error.
func TestFencedWithoutAControlPlane(t *testing.T) {
	t.Parallel()
	d := newDisk(t, small(1<<20))
	m, cut := managerBehindAProxy(t)
	o, closed := socketIn(t), make(closeMonitor)
	o.Monitor = func(string) manage.Monitor { return closed }
	v := get(m.Open(t.Context(), d.name, o))(t)
	defer v.Close()
	cut(true)
	o = socketIn(t)
	o.Takeover = true
	d.on("h2").open(o)
	ctx, cancel := context.WithTimeout(t.Context(), patience/4)
	defer cancel()
	wantKind(t, "the first write", errorOf(v.WriteAtContext(ctx, filled(1, 4096), 0)), manage.ErrFenced)
	<-closed // until then, requests may get the error of the log itself
	wantKind(t, "a later write", errorOf(v.WriteAtContext(ctx, filled(1, 4096), 0)), manage.ErrFenced)
	wantKind(t, "a later read", errorOf(v.ReadAtContext(ctx, make([]byte, 4096), 0)), manage.ErrFenced)
}

func TestContextWithACause(t *testing.T) {
	t.Parallel()
	d := newDisk(t, small(1<<20))
	v, cause := d.open(manage.GatewayOptions{}), errors.New("the program's own")
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(cause)
	for _, kind := range []error{cause, context.Canceled} {
		wantKind(t, "a request", errorOf(v.ReadAtContext(ctx, make([]byte, 512), 0)), kind)
		wantKind(t, "an operation", errorOf(d.CreateSnapshot(ctx, d.at("a"))), kind)
	}
	wantKind(t, "no name", errorOf(d.Find(t.Context(), "")), manage.ErrInvalid)
}
