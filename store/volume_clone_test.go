package store

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/store/internal/schema"
)

// withSnapshot returns a served volume that has the snapshot monday, and its gateway.
func withSnapshot(t *testing.T, s *Store) (*Volume, WriterRef) {
	t.Helper()
	v, w := servedVolume(t, s)
	if err := s.ReportSnapshots(t.Context(), v.VolumeID, w, listed(1, snapshot("monday"))); err != nil {
		t.Fatal(err)
	}
	return v, w
}

func cloneReq(t *testing.T, s *Store, v *Volume) CreateVolumeRequest {
	t.Helper()
	r := volumeReq(t, s)
	r.From, r.SizeBytes, r.Stores = &SnapshotOf{Volume: v.Name, Snapshot: "monday"}, 0, nil
	if len(v.Copies) > 0 {
		attractCopies(t, s, r.Log.Daemons...)
	}
	return r
}

func makeClone(t *testing.T, s *Store, v *Volume) *Volume {
	t.Helper()
	c, err := s.CreateVolume(t.Context(), cloneReq(t, s, v))
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// endVolume deletes a volume, in both steps.
func endVolume(ctx context.Context, s *Store, v *Volume) error {
	return errors.Join(s.DeleteVolume(ctx, v.VolumeID, 0, false), s.DeleteVolume(ctx, v.VolumeID, 0, true))
}

// taskOf returns the volume's next task without waiting, or nil.
func taskOf(s *Store, v *Volume, releases bool) *SnapshotTask {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return s.View().NextSnapshotTask(ctx, v.VolumeID, releases)
}

func result(task *SnapshotTask, why string) SnapshotReport {
	return SnapshotReport{Result: &SnapshotTaskResult{TaskID: task.TaskID, Kind: task.Kind, Error: why}}
}

// A clone is wanted until a gateway of the first volume says that it holds the snapshot, and from the clone's deletion on until one says that it has
// let go, whichever gateway crashes in between.
func TestClones(t *testing.T) {
	t.Parallel()
	s, ctx := shared.store, t.Context()
	v, w := withSnapshot(t, s)
	c := makeClone(t, s, v)
	if from := c.ClonedFrom; from == nil || from.Held || from.Volume != v.Name || from.Snapshot != "monday" || c.SizeBytes != 1<<30 || c.Stores[0] != v.Stores[0] {
		t.Fatalf("created %+v", c)
	}
	if err := s.DeleteVolume(ctx, v.VolumeID, 0, false); !errors.Is(err, ErrLogInUse) {
		t.Errorf("served: %v", err)
	}
	crashed := w
	for range 2 { // the first gateway dies with the task
		task := taskOf(s, v, false)
		if task == nil || task.Kind != SnapshotHold || task.TaskID != c.VolumeID || task.SnapshotID != c.ClonedFrom.SnapshotID {
			t.Fatalf("got %+v", task)
		}
		w = ref(open(t, s, v.Log.LogID, asGateway, takeover))
	}
	hold := taskOf(s, v, false)
	if err := s.ReportSnapshots(ctx, v.VolumeID, crashed, result(hold, "")); !errors.Is(err, ErrSuperseded) {
		t.Errorf("the result of a superseded gateway: %v", err)
	}
	if err := s.ReportSnapshots(ctx, v.VolumeID, w, result(hold, "")); err != nil {
		t.Fatal(err)
	}
	if now, _ := s.View().Volume(c.VolumeID); !now.ClonedFrom.Held || taskOf(s, v, true) != nil {
		t.Errorf("held: %+v", now.ClonedFrom)
	}
	if now, _ := s.View().Volume(v.VolumeID); now.Clones != 1 {
		t.Errorf("the first volume has %d clones", now.Clones)
	}
	if err := s.CloseLog(ctx, w); err != nil {
		t.Fatal(err)
	}
	if err := s.DeleteVolume(ctx, v.VolumeID, 0, false); !errors.Is(err, ErrConflict) || !strings.Contains(err.Error(), c.Name) {
		t.Errorf("deleted before its clone: %v", err)
	}
	if err := endVolume(ctx, s, c); err != nil {
		t.Fatal(err)
	}
	w = ref(open(t, s, v.Log.LogID, asGateway))
	release := taskOf(s, v, true)
	if release == nil || release.Kind != SnapshotRelease || taskOf(s, v, false) != nil {
		t.Fatalf("got %+v", release)
	}
	for _, r := range []SnapshotReport{result(hold, ""), result(release, "the store is away")} {
		if err := s.ReportSnapshots(ctx, v.VolumeID, w, r); err != nil || taskOf(s, v, true) == nil {
			t.Errorf("the release is forgotten after %+v, %v", r.Result, err)
		}
	}
	if err := s.ReportSnapshots(ctx, v.VolumeID, w, result(release, "")); err != nil || taskOf(s, v, true) != nil {
		t.Errorf("released: %v", err)
	}
	if err := errors.Join(s.CloseLog(ctx, w), endVolume(ctx, s, v)); err != nil {
		t.Errorf("delete the first volume: %v", err)
	}
}

// A gateway that can't hold the snapshot is not asked again, and the clone can be deleted.
func TestCloneThatCantBe(t *testing.T) {
	t.Parallel()
	s, ctx := shared.store, t.Context()
	v, w := withSnapshot(t, s)
	c := makeClone(t, s, v)
	if err := s.ReportSnapshots(ctx, v.VolumeID, w, result(taskOf(s, v, true), "no such snapshot")); err != nil {
		t.Fatal(err)
	}
	if now, _ := s.View().Volume(c.VolumeID); now.ClonedFrom.Held || now.ClonedFrom.Error != "no such snapshot" || taskOf(s, v, true) != nil {
		t.Errorf("%+v", now.ClonedFrom)
	}
	if err := endVolume(ctx, s, c); err != nil {
		t.Error(err)
	}
}

func TestCloneRequests(t *testing.T) {
	t.Parallel()
	s := shared.store
	v, _ := withSnapshot(t, s)
	for what, c := range map[string]struct {
		edit func(*CreateVolumeRequest)
		want error
	}{
		"no volume":   {func(r *CreateVolumeRequest) { r.From.Volume = "none" }, ErrNotFound},
		"no snapshot": {func(r *CreateVolumeRequest) { r.From.Snapshot = "sunday" }, ErrNotFound},
		"a size":      {func(r *CreateVolumeRequest) { r.SizeBytes = 4096 }, ErrInvalid},
		"a store":     {func(r *CreateVolumeRequest) { r.Stores = v.Stores }, ErrInvalid},
		"a name":      {func(r *CreateVolumeRequest) { r.Name = v.Name }, ErrNameTaken},
	} {
		r := cloneReq(t, s, v)
		c.edit(&r)
		if _, err := s.CreateVolume(t.Context(), r); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", what, err, c.want)
		}
	}
	r := cloneReq(t, s, v)
	r.Log.IdempotencyKey, r.Log.RequestHash = uuid.NewString(), "one"
	first, err := s.CreateVolume(t.Context(), r)
	if err != nil {
		t.Fatal(err)
	}
	if again, err := s.CreateVolume(t.Context(), r); err != nil || again.VolumeID != first.VolumeID {
		t.Errorf("repeated: %+v, %v", again, err)
	}
	if now, _ := s.View().Volume(v.Name); now.Clones != 1 {
		t.Errorf("%d clones", now.Clones)
	}
	if e := journalOf(s, first.Log.LogID)[0]; !strings.Contains(e.Detail, "cloned from "+v.Name+"@monday") {
		t.Errorf("the journal has %+v", e)
	}
}

// What a client waits for comes before what only frees space.
func TestCloneTasksWait(t *testing.T) {
	t.Parallel()
	s, ctx := shared.store, t.Context()
	v, _ := withSnapshot(t, s)
	if err := endVolume(ctx, s, makeClone(t, s, v)); err != nil {
		t.Fatal(err)
	}
	makeClone(t, s, v)
	if task := taskOf(s, v, true); task.Kind != SnapshotHold {
		t.Errorf("first comes %+v", task)
	}
	id := uuid.NewString()
	if err := addTask(ctx, s, v, id); err != nil {
		t.Fatal(err)
	}
	if task := taskOf(s, v, true); task.TaskID != id {
		t.Errorf("first comes %+v", task)
	}
}

func cloneRaces() []race {
	s := shared.store
	idle := func(t *testing.T) *Volume {
		v, w := withSnapshot(t, s)
		if err := s.CloseLog(t.Context(), w); err != nil {
			t.Fatal(err)
		}
		return v
	}
	both := func(t *testing.T, v *Volume) error { // that is: a clone of a volume that is being deleted
		rec, _ := recordOf[schema.VolumeRecord](t, schema.PrefixVolumes+v.VolumeID)
		now, _ := s.View().Volume(v.VolumeID)
		if !rec.DeletingSince.IsZero() && now.Clones > 0 {
			return fmt.Errorf("the volume is being deleted since %s, and has a clone", rec.DeletingSince.Format(time.TimeOnly))
		}
		return nil
	}
	return []race{
		{"CreateLog", "the deletion of its origin begun", schema.TableVolumes, func(t *testing.T, p *plan) error {
			v := idle(t)
			r := cloneReq(t, s, v)
			p.before = func() error { return s.DeleteVolume(t.Context(), v.VolumeID, 0, false) }
			_, err := shared.edges.CreateVolume(p.in(t.Context()), r)
			return errors.Join(answered(err, ErrConflict), both(t, v))
		}},
		{"DeleteVolume", "cloned meanwhile", schema.TableClones, func(t *testing.T, p *plan) error {
			v := idle(t)
			r := cloneReq(t, s, v)
			p.before = func() error {
				_, err := s.CreateVolume(t.Context(), r)
				return err
			}
			err := shared.edges.DeleteVolume(p.in(t.Context()), v.VolumeID, 0, false)
			return errors.Join(answered(err, ErrConflict), both(t, v))
		}},
		{"ReportSnapshots", "the clone deleted before it is held", schema.TableClones, func(t *testing.T, p *plan) error {
			v, w := withSnapshot(t, s)
			c := makeClone(t, s, v)
			p.before = func() error { return endVolume(t.Context(), s, c) }
			err := shared.edges.ReportSnapshots(p.in(t.Context()), v.VolumeID, w, result(&SnapshotTask{TaskID: c.VolumeID, Kind: SnapshotHold}, ""))
			rec, _ := recordOf[schema.CloneRecord](t, schema.CloneKey(v.VolumeID, c.VolumeID))
			return errors.Join(err, equal("state", rec.State, schema.CloneDeleted))
		}},
	}
}
