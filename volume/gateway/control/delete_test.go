package control

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/format"
)

// A clone that was accepted after the task to delete its snapshot was handed out is held before the deletion.
func TestDeletionHoldsFirst(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a, d := &tasksAPI{tasks: make(chan *openapi.SnapshotTask, 2)}, withOne()
		deletion := task("delete", "1", "a")
		a.tasks <- deletion
		a.tasks <- cloneTask("hold", "1")
		_, stop := runSnapshots(t, a, d, slog.New(slog.DiscardHandler))
		defer stop()
		got := a.requests()
		if len(got) != 4 || len(d.held) != 1 || len(d.all) != 0 {
			t.Fatalf("%+v after %+v", d, got)
		}
		if r := got[1]; r.Deleting == nil || len(*r.Deleting) != 1 || (*r.Deleting)[0] != deletion.SnapshotID || r.Snapshots == nil || r.ListNumber <= got[0].ListNumber {
			t.Errorf("the announcement is %+v", r)
		}
		if r := got[3]; r.Deleting != nil || r.Result.TaskID != deletion.TaskID || r.Result.Error != "" || got[2].Result.Error != "" {
			t.Errorf("the results are %+v and %+v", got[2].Result, r)
		}
	})
}

// If a hold can't be made, the snapshot stays, and can be cloned again.
func TestDeletionWithoutHold(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a, d := &tasksAPI{tasks: make(chan *openapi.SnapshotTask, 1)}, withOne()
		s, stop := runSnapshots(t, a, d, slog.New(slog.DiscardHandler))
		stop()
		a.requests()
		d.away = true
		a.tasks <- cloneTask("hold", "1")
		if n, err := s.Delete(t.Context(), d.all[0].ID); n != 0 || err == nil || len(d.all) != 1 {
			t.Fatalf("%d deleted: %v", n, err)
		}
		err := s.Report(t.Context(), "")
		if got := a.requests(); err != nil || len(got) != 2 || got[1].Deleting != nil || got[1].ListNumber <= got[0].ListNumber {
			t.Errorf("%v, %+v", err, got)
		}
	})
}

// ending is a volume that ends while it holds a snapshot.
type ending struct{ *disk }

func (ending) HoldSnapshot(context.Context, format.ID, format.ID, bool) error {
	return volume.ErrClosed
}

// A volume that has ended says nothing about the clone: the next gateway holds the snapshot.
func TestHoldOfEndedVolume(t *testing.T) {
	t.Parallel()
	s := NewSnapshots(&tasksAPI{}, Gateway{}, ending{withOne()}, nil, slog.New(slog.DiscardHandler))
	if r := s.carryOut(t.Context(), cloneTask("hold", "1")); r != nil {
		t.Errorf("it reports %+v", r)
	}
}
