package agent

import (
	"context"
	"errors"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/pmemlog"
	"github.com/gravenio/graven/test/await"
)

// copying is a file on a file system that copies on write: without room it refuses to
// write over what is there, or, as over a network, to sync it.
type copying struct {
	pmemlog.Medium
	full  *atomic.Bool
	syncs bool
}

func (m copying) WriteAt(p []byte, off int64) error {
	if m.full.Load() && !m.syncs {
		return &os.PathError{Op: "write", Path: "pool", Err: unix.ENOSPC}
	}
	return m.Medium.WriteAt(p, off)
}

func (m copying) Sync() error {
	if m.full.Load() && m.syncs {
		return os.NewSyscallError("fdatasync", unix.EDQUOT)
	}
	return m.Medium.Sync()
}

// A pool that could not write over what is there for want of room takes writes again when
// there is some, as after a restart: what was acknowledged is there, and the daemon has a
// new incarnation.
func TestPoolComesBackWithRoom(t *testing.T) {
	t.Parallel()
	for name, syncs := range map[string]bool{"a write is refused": false, "a sync is refused": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, full := newCluster(t), &atomic.Bool{}
			o := c.options("d1")
			o.slow = 50 * time.Millisecond
			o.wrap = func(m pmemlog.Medium) pmemlog.Medium { return copying{m, full, syncs} }
			ctx, stop := context.WithCancel(t.Context())
			served := make(chan error, 1)
			go func() { served <- Serve(ctx, o) }()
			t.Cleanup(func() {
				stop()
				if err := <-served; err != nil {
					t.Errorf("the agent ends with %v", err)
				}
			})
			before := c.untilState(o.ID, openapi.DaemonUp)
			log := c.createLog("l", 1)
			opened := c.open(log)
			w := write(t, tcpAddr(before), hello(t, opened, 0), nil)
			w.commit("kept")
			kept := w.chain.LSN
			c.present(opened)

			full.Store(true)
			d := c.untilHealth(o.ID, openapi.HealthReadOnly)
			if !strings.Contains(d.Health.Reason, "free up space") || c.places(o.ID) {
				t.Errorf("%+v; a replica is placed there: %v", d.Health, c.places(o.ID))
			}
			full.Store(false)
			var after *openapi.Daemon
			await.Until(t, "the pool takes writes again", func() bool {
				after = c.untilState(o.ID, openapi.DaemonUp)
				return after.Incarnation > before.Incarnation && after.Health.State != openapi.HealthReadOnly
			})
			w = write(t, tcpAddr(after), hello(t, c.open(log), 0), nil)
			if w.chain.LSN != kept {
				t.Errorf("the replica ends at LSN %d, what was acknowledged at %d", w.chain.LSN, kept)
			}
			w.commit("more")
		})
	}
}

// tcpAddr is where the control plane says that a daemon is.
func tcpAddr(d *openapi.Daemon) net.Addr {
	return &net.TCPAddr{IP: net.ParseIP(d.TCPAddr), Port: int(d.TCPPort)}
}

func TestServeEndsWithWhatWaitingDoesNotMend(t *testing.T) {
	t.Parallel()
	if err := Serve(t.Context(), Options{}); err == nil || errors.Is(err, ErrRoom) {
		t.Errorf("options that can't be: %v", err)
	}
}
