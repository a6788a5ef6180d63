package manage_test

import (
	"archive/zip"
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/gravenio/graven"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/volume/manage"
)

// untilPatienceEnds returns a context that ends a call which would hang. It has no deadline.
func untilPatienceEnds(t *testing.T) context.Context {
	ctx, cancel := context.WithCancel(t.Context())
	timer := time.AfterFunc(patience, cancel)
	t.Cleanup(func() { timer.Stop() })
	return ctx
}

func TestAnyByteRange(t *testing.T) {
	t.Parallel()
	const size, piece = 8192, 37
	d := newDisk(t, single(size))
	v, want := d.open(manage.GatewayOptions{}), randomBytes(1, size)
	var archive bytes.Buffer
	w := zip.NewWriter(&archive)
	get(get(w.Create("file"))(t).Write([]byte("text")))(t)
	must(t, w.Close())
	copy(want[4001:], archive.Bytes())
	var writers errgroup.Group
	for off := 0; off < size; off += piece { // neighbours share sectors
		writers.Go(func() error { return errorOf(v.WriteAt(want[off:min(size, off+piece)], int64(off))) })
	}
	must(t, writers.Wait())
	d.snapshot("a")
	must(t, v.Close())
	s := get(d.OpenSnapshot(t.Context(), d.at("a")))(t)
	defer s.Close()
	for _, r := range []io.ReaderAt{s, d.open(manage.GatewayOptions{})} {
		if !bytes.Equal(get(io.ReadAll(io.NewSectionReader(r, 0, size)))(t), want) {
			t.Errorf("%T has other bytes", r)
		}
		must(t, iotest.TestReader(io.NewSectionReader(r, 4001, 200), want[4001:4201]))
		get(zip.NewReader(io.NewSectionReader(r, 4001, size), int64(archive.Len())))(t)
		wantKind(t, "a read across the end", errorOf(r.ReadAt(make([]byte, 2), size-1)), manage.ErrRange)
	}
}

// The other host never starts a gateway, so nothing fences the log.
func TestTakeoverWithoutAGatewayEndsRequests(t *testing.T) {
	t.Parallel()
	d, ctx := newDisk(t, single(4096)), untilPatienceEnds(t)
	v := d.open(manage.GatewayOptions{})
	get(d.AddHost(ctx, d.name, "h2", openapi.HostTakeover))(t)
	var err error
	for err == nil {
		_, err = v.WriteAtContext(ctx, filled(1, 4096), 0)
	}
	wantKind(t, "a write", err, manage.ErrFenced)
	wantKind(t, "a read", errorOf(v.ReadAtContext(ctx, make([]byte, 1), 0)), manage.ErrFenced)
}

func TestServeAnswersDuringReady(t *testing.T) {
	t.Parallel()
	d, done := newDisk(t, single(4096)), errors.New("done")
	wantKind(t, "Serve", d.Serve(t.Context(), d.name, socketIn(t), func(s manage.Served) error {
		c := get(net.Dial("unix", s.Socket))(t)
		defer c.Close()
		must(t, c.SetDeadline(time.Now().Add(patience)))
		if _, err := io.ReadFull(c, make([]byte, len("NBDMAGIC"))); err != nil {
			return err
		}
		return done
	}), done)
	d.want(0, 0, 4096)
}

// watchedDaemons remember the options of the last writer.
type watchedDaemons struct {
	*graven.Daemons
	last *atomic.Pointer[replog.Options]
}

func (d watchedDaemons) Options(o replog.Options) replog.Options {
	d.last.Store(&o)
	return d.Daemons.Options(o)
}

func TestNoDeferralReachesTheLog(t *testing.T) {
	t.Parallel()
	d := newDisk(t, single(4096))
	c := get(graven.Connect(graven.Config{API: api, Via: "tcp", NoEnvironment: true}))(t)
	defer c.Close()
	for _, off := range []bool{false, true} {
		var last atomic.Pointer[replog.Options]
		m := get(manage.New(manage.Options{API: c.API(), Daemons: watchedDaemons{c.Daemons, &last}, Hostname: "h1", NoDeferral: off}))(t)
		must(t, get(m.Open(t.Context(), d.name, manage.GatewayOptions{}))(t).Close())
		if got := last.Load().NoDeferral; got != off {
			t.Errorf("NoDeferral is %v, and %v for the log", off, got)
		}
	}
}

// silentDaemons are daemons whose replicas never answer.
type silentDaemons struct{ *graven.Daemons }

func (silentDaemons) Options(o replog.Options) replog.Options {
	o.Dial = func(ctx context.Context, _ string, _ rdmaio.Hello, _ rdmaio.Events) (rdmaio.Session, rdmaio.Welcome, error) {
		<-ctx.Done()
		return nil, rdmaio.Welcome{}, ctx.Err()
	}
	return o
}

func TestCallsEndWithoutAQuorum(t *testing.T) {
	t.Parallel()
	d, ctx := newDisk(t, small(4096)), untilPatienceEnds(t)
	d.snapshot("a")
	c := get(graven.Connect(graven.Config{API: api, Via: "tcp", NoEnvironment: true}))(t)
	defer c.Close()
	m := get(manage.New(manage.Options{API: c.API(), Daemons: silentDaemons{c.Daemons}, Hostname: "h1", OpenTimeout: 100 * time.Millisecond}))(t)
	for what, err := range map[string]error{
		"open":              errorOf(m.Open(ctx, d.name, manage.GatewayOptions{})),
		"snapshot":          errorOf(m.CreateSnapshot(ctx, d.at("b"))),
		"delete a snapshot": errorOf(m.DeleteSnapshots(ctx, d.name, "a")),
		"resize":            errorOf(m.Resize(ctx, d.name, 8192, manage.ResizeOptions{})),
	} {
		if !errors.Is(err, manage.ErrUnavailable) || errors.Is(err, context.Canceled) {
			t.Errorf("%s: %v", what, err)
		}
	}
	get(m.Export(ctx, d.at("a"), io.Discard, manage.ExportOptions{}))(t) // it needs only the store
	limited, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	wantKind(t, "with a deadline", errorOf(m.Open(limited, d.name, manage.GatewayOptions{})), context.DeadlineExceeded)
	d.want(0, 0, 4096)
}
