package volumes

import (
	"errors"
	"io"
	"os"
	"sync"
	"testing"
	"time"

	sdk "github.com/gravenio/graven"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/volume/manage"
)

// The calls of a program end by themselves when the daemons with all copies and most replicas are lost.
func TestLibraryWithoutDaemons(t *testing.T) {
	e2e.Long(t)
	h, ctx := e2e.NewIdleSite(t, e2e.ShortLease), t.Context()
	c, err := sdk.Connect(sdk.Config{API: h.API, Via: "tcp", NoEnvironment: true})
	h.OK(err)
	defer c.Close()
	m, err := manage.New(manage.Options{API: c.API(), Daemons: c.Daemons, OpenTimeout: 2 * time.Second})
	h.OK(err)
	at := func(volume string) manage.SnapshotName { return manage.SnapshotName{Volume: volume, Snapshot: "a"} }
	h.Written("idle", 4096)
	h.Written("served", 4096)
	h.Graven("volume", "snapshot", "create", "idle@a")
	h.StartAgent(false) // the emptiest pool gets the next log
	h.Up()
	h.Graven("volume", "create", "logged", "--size", "4MiB", "--capacity", "64MiB", "--store", "cluster://", "--replicas", "1")
	h.Graven("volume", "snapshot", "create", "logged@a")
	v, err := c.OpenVolume(ctx, "served")
	h.OK(err)
	for _, id := range []string{"d1", "d2"} {
		h.OK(h.Agent(id).Kill())
		h.OK(os.Rename(h.Disk(id), h.Disk(id)+".away")) // a copy on this host is read without its daemon
	}
	var calls sync.WaitGroup
	for what, call := range map[string]func() (any, error){
		"open without a quorum": func() (any, error) { return m.Open(ctx, "idle", manage.GatewayOptions{}) },
		"export without a copy": func() (any, error) { return m.Export(ctx, at("logged"), io.Discard, manage.ExportOptions{}) },
		"open a snapshot":       func() (any, error) { return m.OpenSnapshot(ctx, at("idle")) },
		"list changes": func() (any, error) {
			return nil, m.Changes(ctx, at("idle"), "", 0, func(_, _ int64) error { return nil })
		},
		"check":           func() (any, error) { return m.Check(ctx, "idle") },
		"take a snapshot": func() (any, error) { return m.CreateSnapshot(ctx, at("served")) },
		"grow":            func() (any, error) { return m.Resize(ctx, "served", 64<<20, manage.ResizeOptions{}) },
	} {
		calls.Go(func() {
			if _, err := call(); !errors.Is(err, manage.ErrUnavailable) {
				t.Errorf("%s: %v, want ErrUnavailable", what, err)
			}
		})
	}
	calls.Wait()
	h.OK(v.Close())
}
