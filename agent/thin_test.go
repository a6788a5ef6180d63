package agent

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/disk"
)

// startThin starts an agent whose thin pool has room for two open logs.
func startThin(t *testing.T, grace time.Duration) (*cluster, *running) {
	t.Helper()
	c := newCluster(t)
	c.writerLease = 3600 // nothing renews it
	o := c.options("d1")
	o.Dir, o.Thin, o.PoolSize, o.grace = disk.Ext4(t, 600<<20), true, 5*ringSize/2, grace
	a := start(t, o)
	c.untilState(a.ID(), openapi.DaemonUp)
	return c, a
}

// closeLog ends a writer's session and its lease.
func (c *cluster) closeLog(a *running, w *writer, o *openapi.OpenedLog) {
	c.t.Helper()
	a.hangUp(w)
	r, err := c.api.CloseLogWithResponse(c.t.Context(), o.LogID, openapi.WriterRequest{WriterID: o.WriterID, Epoch: o.Epoch, Nonce: o.Nonce})
	if err != nil || openapi.Check(r) != nil {
		c.t.Fatal(err, openapi.Check(r))
	}
	await.Until(c.t, "the log has no writer", func() bool {
		open, err := thinner{a.Agent}.hasWriter(c.t.Context(), w.hello.Log)
		return err == nil && !open
	})
}

// hangUp ends a writer's session, and waits until the agent has noticed.
func (r *running) hangUp(w *writer) {
	r.t.Helper()
	before := r.metrics.sessions.Load()
	_ = w.Close()
	await.Until(r.t, "the session has ended", func() bool { return r.metrics.sessions.Load() < before })
}

// A thin pool holds more logs than fit into it. A log that has a writer keeps its space, even
// without a session; a closed one gives it to the next open.
func TestThinPoolThatIsFull(t *testing.T) {
	t.Parallel()
	c, a := startThin(t, time.Hour)
	if got, want := c.daemon(a.ID()).ThinPoolBytes, a.pool.Identity().Size; got != want {
		t.Errorf("the API shows a pool of %d bytes, want %d", got, want)
	}
	var logs [5]*openapi.Log
	for i := range logs {
		logs[i] = c.createLog(fmt.Sprint("l", i), 1)
	}
	first := write(t, a.Addr(), hello(t, c.open(logs[0]), 0), nil)
	first.commit("kept")
	if h := a.Health(); h.State != openapi.HealthOK || !strings.Contains(h.Reason, "less than 60%") {
		t.Errorf("health with one open log: %+v", h)
	}
	second := write(t, a.Addr(), hello(t, c.open(logs[1]), 0), nil)
	if d := c.untilHealth(a.ID(), openapi.HealthDegraded); !strings.Contains(d.Health.Reason, "raise --pool-size") {
		t.Errorf("health with two open logs: %+v", d.Health)
	}

	opened := c.open(logs[0]) // a new lease, whose writer has yet to connect
	a.hangUp(first)
	third := hello(t, c.open(logs[2]), 0)
	conn, _, err := dial(a.Addr(), third, noEvents())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := conn.Fence(t.Context()); !errors.Is(err, rdmaio.ErrNoSpace) || !strings.Contains(err.Error(), "close another log") {
		t.Fatalf("a third open log: %v", err)
	}
	_ = conn.Close()
	await.Until(t, "the refused session has ended", func() bool { return a.metrics.sessions.Load() == 1 })
	second.commit("more")

	c.closeLog(a, write(t, a.Addr(), hello(t, opened, 0), nil), opened)
	opened = c.open(logs[2])
	w := write(t, a.Addr(), hello(t, opened, 0), nil)
	w.commit("new")
	c.closeLog(a, w, opened)
	c.untilHealth(a.ID(), openapi.HealthOK)
	if got := write(t, a.Addr(), hello(t, c.open(logs[0]), 0), nil).payloads(); len(got) != 1 || got[0] != "kept" {
		t.Errorf("the first log has %q", got)
	}
}

// The alarm does not wait for 80% if a log already has no room.
func TestThinPoolWithALogThatCannotOpen(t *testing.T) {
	t.Parallel()
	c, a := startThin(t, time.Hour)
	c.capacity = 3 * ringSize
	c.createLog("l", 1)
	if d := c.untilHealth(a.ID(), openapi.HealthDegraded); !strings.Contains(d.Health.Reason, "can't open its largest closed log") {
		t.Errorf("health: %+v", d.Health)
	}
}

func TestThinPoolFreesAClosedLog(t *testing.T) {
	t.Parallel()
	c, a := startThin(t, 40*time.Millisecond)
	opened := c.open(c.createLog("l", 1))
	w := write(t, a.Addr(), hello(t, opened, 0), nil)
	w.commit("kept")
	if used := a.pool.Usage().Used; used < ringSize {
		t.Errorf("with an open log the pool takes %d bytes", used)
	}
	c.closeLog(a, w, opened)
	await.Until(t, "the ring is a hole", func() bool { return a.pool.Usage().Used < ringSize/2 })
}

// A store disk in the file system of a Kubernetes node must not take the node below kubelet's limit.
func TestStoreDiskKeepsFree(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	spare := func(percent int, others bool) uint64 {
		d := &storeDisk{a: &Agent{opts: Options{Dir: dir, StoreKeepFree: percent}}, dir: dir}
		d.neighbours.Store(&neighbours{others: others})
		return d.spare()
	}
	usual, more, most, own := spare(0, true), spare(20, true), spare(80, true), spare(20, false)
	if usual == 0 || more < 3*usual || most < 3*more || own != 0 {
		t.Errorf("the disk leaves %d bytes by default, %d at 20%%, %d at 80%%, and %d if it is alone",
			usual, more, most, own)
	}
}

// A pool stays thin without the option, and the store disk leaves room for its size, not for
// the length of its file.
func TestThinPoolStaysThin(t *testing.T) {
	t.Parallel()
	o := Options{Dir: disk.Ext4(t, 600<<20), PoolSize: poolSize}
	for i, thin := range []bool{false, true, false} {
		o.Thin = thin
		a, _ := logged(t, o)
		if self := a.pool.Identity(); self.Size != poolSize || (self.ThinSize > 0) != (i > 0) {
			t.Errorf("start %d: the pool is %+v", i, self)
		}
		d := &storeDisk{a: a}
		d.neighbours.Store(&neighbours{pool: true})
		if spare := d.spare(); spare > poolSize || spare < poolSize/2 {
			t.Errorf("start %d: the store disk leaves %d bytes", i, spare)
		}
		if err := a.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestPoolWithoutHolesStaysAsItIs(t *testing.T) {
	t.Parallel()
	a, log := logged(t, Options{Dir: disk.Ramfs(t), PoolSize: poolSize, Thin: true})
	info, err := os.Stat(a.opts.poolPath())
	if err != nil || info.Size() != poolSize || a.pool.Identity().ThinSize != 0 || !strings.Contains(log.String(), "can't make the pool thin") {
		t.Errorf("%v, pool %+v, log: %s", err, a.pool.Identity(), log)
	}
}
