package control

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/format"
)

func cloneTask(kind openapi.SnapshotTaskKind, snapshot string) *openapi.SnapshotTask {
	out := task(kind, snapshot, "a")
	out.TaskID = "00000000-0000-4000-8000-0000000000ff"
	return out
}

func withOne() *disk {
	id, _ := format.ParseID(task("", "1", "").SnapshotID)
	return &disk{all: []volume.SnapshotInfo{{ID: id, Name: "a"}}}
}

// The checkpoint that says that a clone needs a snapshot is reported before the result, and the result comes only with it.
func TestHold(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a, d := &tasksAPI{tasks: make(chan *openapi.SnapshotTask), fails: 1}, withOne()
		_, stop := runSnapshots(t, a, d, slog.New(slog.DiscardHandler))
		defer stop()
		a.requests()
		a.tasks <- cloneTask("hold", "1")
		time.Sleep(time.Minute)
		for _, r := range a.requests() {
			if r.Result != nil {
				t.Errorf("the checkpoint is not on record, and it reports %+v", r.Result)
			}
		}
		a.tasks <- cloneTask("hold", "1")
		if got := a.requests(); len(got) != 1 || got[0].Result == nil || got[0].Result.Kind != "hold" || got[0].Result.Error != "" || len(a.said) != 1 || !a.said[0] {
			t.Errorf("held: %+v, checkpoints %v", got, a.said)
		}
		a.tasks <- cloneTask("hold", "2")
		if got := a.requests(); len(got) != 1 || got[0].Result == nil || !strings.Contains(got[0].Result.Error, "no such snapshot") {
			t.Errorf("of no snapshot: %+v", got)
		}
		a.tasks <- cloneTask("release", "1")
		if got := a.requests(); len(got) != 1 || got[0].Result == nil || got[0].Result.Kind != "release" || len(d.held) > 0 {
			t.Errorf("released: %+v", got)
		}
	})
}

// While the store is away, a release does not keep others waiting, and comes again later.
func TestReleaseWithoutStore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a, d := &tasksAPI{tasks: make(chan *openapi.SnapshotTask)}, withOne()
		d.away = true
		_, stop := runSnapshots(t, a, d, slog.New(slog.DiscardHandler))
		defer stop()
		a.requests()
		begun := time.Now()
		a.tasks <- cloneTask("release", "1")
		a.tasks <- task("create", "2", "b")
		if waited := time.Since(begun); waited > 3*time.Second {
			t.Errorf("a snapshot had to wait for %v", waited)
		}
		if got := a.requests(); len(got) != 2 || got[0].Result != nil || !got[0].NoReleases || got[1].Result == nil {
			t.Errorf("%+v", got)
		}
		time.Sleep(releaseEvery)
		if got := a.requests(); len(got) == 0 || got[len(got)-1].NoReleases {
			t.Errorf("it never comes again: %+v", got)
		}
	})
}

// A volume that is open only for its clones carries out what waits, and ends.
func TestSettle(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a, d := &tasksAPI{tasks: make(chan *openapi.SnapshotTask, 2)}, withOne()
		s, stop := runSnapshots(t, a, d, slog.New(slog.DiscardHandler))
		stop()
		a.requests()
		a.tasks <- cloneTask("hold", "1")
		a.tasks <- task("create", "2", "b")
		if err := s.Settle(t.Context()); err != nil || len(d.held) != 1 || len(d.all) != 2 {
			t.Errorf("%v, %+v", err, d)
		}
		if got := a.requests(); len(got) != 3 || got[2].Result == nil {
			t.Errorf("%+v", got)
		}
		a.fails = 1
		a.tasks <- cloneTask("hold", "1")
		if err := s.Settle(t.Context()); err == nil {
			t.Error("the checkpoint is not on record")
		}
	})
}

// A hold that takes long has not failed: it comes again.
func TestSlowHold(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a, d := &tasksAPI{tasks: make(chan *openapi.SnapshotTask)}, withOne()
		d.away = true
		_, stop := runSnapshots(t, a, d, slog.New(slog.DiscardHandler))
		defer stop()
		a.tasks <- cloneTask("hold", "1")
		time.Sleep(time.Minute)
		for _, r := range a.requests() {
			if r.Result != nil {
				t.Errorf("it reports %+v", r.Result)
			}
		}
	})
}
