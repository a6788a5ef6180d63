package agent

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/pmemlog"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/disk"
)

// hanging is a medium of which some accesses wait until they are let go on.
type hanging struct {
	pmemlog.Medium
	mu     sync.Mutex
	writes chan struct{} // closed when they may go on; nil for at once
	syncs  chan struct{}
}

func (m *hanging) wait(c *chan struct{}) {
	m.mu.Lock()
	until := *c
	m.mu.Unlock()
	if until != nil {
		<-until
	}
}

func (m *hanging) hang(c *chan struct{}) (release func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	until := make(chan struct{})
	*c = until
	return sync.OnceFunc(func() {
		m.mu.Lock()
		*c = nil
		m.mu.Unlock()
		close(until)
	})
}

func (m *hanging) WriteAt(p []byte, off int64) error {
	m.wait(&m.writes)
	return m.Medium.WriteAt(p, off)
}

func (m *hanging) Sync() error { // the disk below has times of its own
	m.wait(&m.syncs)
	return nil
}

// journal is a log that may be read while it is written.
type journal struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (j *journal) Write(p []byte) (int, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.text.Write(p)
}

func (j *journal) count(text string) int {
	j.mu.Lock()
	defer j.mu.Unlock()
	return strings.Count(j.text.String(), text)
}

// untilHealth waits until the control plane is told of one.
func (c *cluster) untilHealth(id string, want openapi.HealthState) *openapi.Daemon {
	c.t.Helper()
	var d *openapi.Daemon
	await.Until(c.t, id+" is said to be "+string(want), func() bool {
		d = c.daemon(id)
		return d != nil && d.Health.State == want
	})
	return d
}

// places says whether the control plane would place a replica on a daemon.
func (c *cluster) places(id string) bool {
	c.t.Helper()
	r, err := c.api.GetPlacementWithResponse(c.t.Context(), &openapi.GetPlacementParams{Replicas: 1, ReplicaSize: ringSize, Label: openapi.LabelFilter{"host=" + id}})
	if err != nil {
		c.t.Fatal(err)
	}
	return r.JSON200 != nil
}

// A medium that has not answered for seconds, whatever it was asked, makes the daemon
// degraded, which is logged once, and keeps new replicas away, until it answers.
func TestMediumThatHangs(t *testing.T) {
	t.Parallel()
	for _, what := range []string{"writes", "syncs"} {
		t.Run(what, func(t *testing.T) {
			t.Parallel()
			c, log := newCluster(t), &journal{}
			var m *hanging
			o := c.options("d1")
			o.slow = 500 * time.Millisecond
			o.Logger = slog.New(slog.NewTextHandler(log, nil))
			o.wrap = func(inner pmemlog.Medium) pmemlog.Medium {
				m = &hanging{Medium: inner}
				return m
			}
			a := start(t, o)
			c.untilHealth(a.ID(), openapi.HealthOK)
			await.Until(t, "replicas are placed on it", func() bool { return c.places(a.ID()) })
			at := &m.writes
			if what == "syncs" {
				at = &m.syncs
			}
			const warning = "the daemon is degraded"
			before := log.count(warning)
			release := m.hang(at)
			defer release()
			d := c.untilHealth(a.ID(), openapi.HealthDegraded)
			if c.places(a.ID()) || !strings.Contains(d.Health.Reason, "longer than 500ms") {
				t.Errorf("%+v; a replica is placed there: %v", d.Health, c.places(a.ID()))
			}
			beats := c.gate.heartbeats.Load()
			await.Until(t, "it goes on for a while", func() bool { return c.gate.heartbeats.Load() > beats+1 })
			if n := log.count(warning) - before; n != 1 {
				t.Errorf("it is logged %d times", n)
			}
			release()
			c.untilHealth(a.ID(), openapi.HealthOK)
			await.Until(t, "replicas are placed on it again", func() bool { return c.places(a.ID()) })
		})
	}
}

// Nobody writes, and the file system under the pool shuts down.
func TestFileSystemShutsDownUnderAnIdleDaemon(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	o := c.options("d1")
	o.Dir, o.slow = disk.Ext4(t, 32<<20), 100*time.Millisecond
	a := start(t, o)
	c.untilHealth(a.ID(), openapi.HealthOK)
	disk.ShutDown(t, o.Dir)
	if d := c.untilHealth(a.ID(), openapi.HealthReadOnly); !strings.Contains(d.Health.Reason, unix.EIO.Error()) || c.places(a.ID()) {
		t.Errorf("%+v; a replica is placed there: %v", d.Health, c.places(a.ID()))
	}
}

// A pool is sparse. What is told to be free is no more than its file system has, and a
// replica for which there is no room after all is told until there is.
func TestFreeIsWhatTheFileSystemHas(t *testing.T) {
	t.Parallel()
	folder := disk.Ext4(t, 16<<20)
	a, _ := logged(t, Options{Dir: folder, PoolSize: 1 << 30})
	before := a.free()
	if room := available(t, folder); before <= 0 || before > room {
		t.Errorf("%d bytes are free, the file system has %d", before, room)
	}
	makeReplica(t, a.pool)
	a.monitor.look()
	if free := a.free(); free > available(t, folder) || free < before-before/8 {
		t.Errorf("%d bytes are free, %d before a small replica", free, before)
	}
	other := filepath.Join(folder, "other")
	f, err := os.Create(other)
	if err == nil {
		err = unix.Fallocate(int(f.Fd()), 0, 0, available(t, folder)-(1<<20))
	}
	if err != nil {
		t.Fatal(err)
	}
	_ = f.Close()
	large := pmemlog.Spec{Cluster: newID(), Log: newID(), Replica: newID(), Capacity: 4 << 20}
	if _, _, err := a.catalog.findOrCreate(t.Context(), large); !pmemlog.Full(err) {
		t.Fatalf("4 MiB on a file system with one: %v", err)
	}
	if h := a.health(); h.State != openapi.HealthDegraded || !strings.Contains(h.Reason, "free up space") || a.free() > 1<<20 {
		t.Errorf("%+v, %d bytes are free", h, a.free())
	}
	if err := os.Remove(other); err != nil {
		t.Fatal(err)
	}
	a.monitor.look()
	if h := a.health(); h.State != openapi.HealthOK || a.free() < 4<<20 {
		t.Errorf("with room again: %+v, %d bytes are free", h, a.free())
	}
}

func available(t *testing.T, folder string) int64 {
	t.Helper()
	var fs unix.Statfs_t
	if err := unix.Statfs(folder, &fs); err != nil {
		t.Fatal(err)
	}
	return int64(fs.Bavail) * fs.Bsize
}
