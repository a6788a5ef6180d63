package store

import (
	"context"
	"errors"
	"testing"

	"github.com/google/uuid"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
)

func asCommand(r *OpenLogRequest) { r.Volume, r.Name = true, view.CommandName }

func idleWithSnapshot(t *testing.T, s *Store) *Volume {
	t.Helper()
	v, w := withSnapshot(t, s)
	if err := s.CloseLog(t.Context(), w); err != nil {
		t.Fatal(err)
	}
	return v
}

// announced is a report of the snapshots on record, all of which are about to be deleted.
func announced(s *Store, v *Volume, number int64) SnapshotReport {
	all, _ := s.View().Snapshots(v.VolumeID)
	r := listed(number, all...)
	for _, one := range all {
		r.Deleting = append(r.Deleting, one.SnapshotID)
	}
	return r
}

// askToDelete adds the task to delete a volume's first snapshot, and does not wait for it.
func askToDelete(ctx context.Context, s *Store, v *Volume) error {
	e, err := s.records.ReadForSnapshot(ctx, v.VolumeID)
	if err != nil {
		return err
	}
	task := SnapshotTask{TaskID: uuid.NewString(), Kind: SnapshotDelete, SnapshotID: e.Snapshots[0].SnapshotID}
	return s.addSnapshotTask(ctx, e, &schema.SnapshotTaskRecord{Header: schema.NewHeader(), SnapshotTask: task})
}

func cloning(ctx context.Context, s *Store, r CreateVolumeRequest) error {
	_, err := s.CreateVolume(ctx, r)
	return err
}

// Whether a client asks for the deletion of a snapshot or the writer announces it, the clones that wait are held first, and no others are made.
func TestHoldComesBeforeDeletion(t *testing.T) {
	t.Parallel()
	s, ctx := shared.store, t.Context()
	for name, begin := range map[string]func(*Volume, WriterRef) error{
		"asked for": func(v *Volume, _ WriterRef) error { return askToDelete(ctx, s, v) },
		"announced": func(v *Volume, w WriterRef) error { return s.ReportSnapshots(ctx, v.VolumeID, w, announced(s, v, 2)) },
	} {
		v, w := withSnapshot(t, s)
		c := makeClone(t, s, v)
		if err := errors.Join(addTask(ctx, s, v, uuid.NewString()), begin(v, w), answered(cloning(ctx, s, cloneReq(t, s, v)), ErrConflict)); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		hold := taskOf(s, v, true)
		if hold.Kind != SnapshotHold || hold.TaskID != c.VolumeID {
			t.Fatalf("%s: the first task is %+v", name, hold)
		}
		if err := s.ReportSnapshots(ctx, v.VolumeID, w, result(hold, "")); err != nil || taskOf(s, v, true).Kind == SnapshotHold {
			t.Errorf("%s: the hold comes again: %v", name, err)
		}
	}
}

// A deletion that its writer has left unfinished may have happened, until the next writer lists the snapshot.
func TestInterruptedDeletion(t *testing.T) {
	t.Parallel()
	s, ctx := shared.store, t.Context()
	v, w := withSnapshot(t, s)
	r := announced(s, v, 2)
	if err := errors.Join(s.ReportSnapshots(ctx, v.VolumeID, w, r), s.ReportSnapshots(ctx, v.VolumeID, w, listed(1, r.Snapshots...)), s.CloseLog(ctx, w),
		answered(cloning(ctx, s, cloneReq(t, s, v)), ErrConflict)); err != nil {
		t.Fatal(err)
	}
	command := ref(open(t, s, v.Log.LogID, asCommand))
	if err := s.ReportSnapshots(ctx, v.VolumeID, command, listed(1, r.Snapshots...)); err != nil {
		t.Fatal(err)
	}
	makeClone(t, s, v)
}

func waitingCloneRaces() []race {
	s := shared.store
	refused := func(origin func(*testing.T) (*Volume, func() error)) func(*testing.T, *plan) error {
		return func(t *testing.T, p *plan) error {
			var v *Volume
			v, p.before = origin(t)
			return answered(cloning(p.in(t.Context()), shared.edges, cloneReq(t, s, v)), ErrConflict)
		}
	}
	return []race{
		{"CreateLog", "the deletion of its snapshot announced", schema.TableSnapshots, refused(func(t *testing.T) (*Volume, func() error) {
			v, w := withSnapshot(t, s)
			return v, func() error { return s.ReportSnapshots(t.Context(), v.VolumeID, w, announced(s, v, 2)) }
		})},
		{"CreateLog", "the deletion of its snapshot asked for", schema.TableSnapshotTasks, refused(func(t *testing.T) (*Volume, func() error) {
			v, _ := withSnapshot(t, s)
			return v, func() error { return askToDelete(t.Context(), s, v) }
		})},
	}
}
