package store

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/test/await"
)

// heldClone returns a clone of a served volume that has the snapshot monday, which its gateway keeps.
func heldClone(t *testing.T, s *Store, v *Volume, w WriterRef) *Volume {
	t.Helper()
	c := makeClone(t, s, v)
	if err := s.ReportSnapshots(t.Context(), v.VolumeID, w, result(&SnapshotTask{TaskID: c.VolumeID, Kind: SnapshotHold}, "")); err != nil {
		t.Fatal(err)
	}
	return c
}

// withClones returns a volume without a gateway, and clones of it, for which it keeps its snapshot.
func withClones(t *testing.T, s *Store, n int) (v *Volume, clones []*Volume) {
	t.Helper()
	v, w := withSnapshot(t, s)
	for range n {
		clones = append(clones, heldClone(t, s, v, w))
	}
	if err := errors.Join(s.ReportVolume(t.Context(), v.VolumeID, w, VolumeReport{Checkpoint: "last"}), s.CloseLog(t.Context(), w)); err != nil {
		t.Fatal(err)
	}
	return v, clones
}

func retiredOn(t *testing.T, v *Volume) []string {
	t.Helper()
	rec, _ := recordOf[schema.RetiredRecord](t, schema.PrefixRetired+v.VolumeID)
	if rec == nil {
		return nil
	}
	return rec.Clones
}

// A volume is deleted before its clones: its name and its log are free at once, and its objects are kept until the last clone is deleted.
func TestRetireVolume(t *testing.T) {
	t.Parallel()
	s, ctx := shared.store, t.Context()
	v, clones := withClones(t, s, 2)
	if err := s.DeleteVolume(ctx, v.VolumeID, 0, false); !errors.Is(err, ErrConflict) {
		t.Errorf("delete it without a thought for its clones: %v", err)
	}
	left, err := s.RetireVolume(ctx, v.Name, 0)
	ids := []string{clones[0].VolumeID, clones[1].VolumeID}
	if err != nil || left.Checkpoint != "last" || !equalSets(left.Clones, ids) {
		t.Fatalf("%+v, %v", left, err)
	}
	if _, ok := s.View().Volume(v.VolumeID); ok {
		t.Error("it is still there")
	}
	if _, ok := s.View().Log(v.Log.LogID); ok {
		t.Error("its log is still there")
	}
	now, _ := s.View().Volume(clones[0].VolumeID)
	if from := now.ClonedFrom; !from.Held || from.Retired == nil || from.Retired.Checkpoint != "last" || from.Volume != v.Name {
		t.Errorf("the clone says %+v", from)
	}
	if err := endVolume(ctx, s, clones[0]); err != nil || !slices.Equal(retiredOn(t, v), ids[1:]) {
		t.Errorf("after the first clone: %v, kept for %v", err, retiredOn(t, v))
	}
	if err := s.DropOrigin(ctx, clones[1].VolumeID, v.VolumeID, 0); !errors.Is(err, ErrConflict) {
		t.Errorf("its objects removed under a clone: %v", err)
	}
	if err := endVolume(ctx, s, clones[1]); !errors.Is(err, ErrConflict) {
		t.Errorf("the last clone deleted, and not its objects: %v", err)
	}
	if err := errors.Join(s.DropOrigin(ctx, clones[1].VolumeID, v.VolumeID, 0), s.DropOrigin(ctx, clones[1].VolumeID, v.VolumeID, 0), endVolume(ctx, s, clones[1])); err != nil || retiredOn(t, v) != nil {
		t.Errorf("the last clone: %v, kept for %v", err, retiredOn(t, v))
	}
	if again, err := s.RetireVolume(ctx, v.VolumeID, 0); !errors.Is(err, ErrNotFound) {
		t.Errorf("retired when all is gone: %+v, %v", again, err)
	}
}

func equalSets(a, b []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}

// A volume that has no clones, or one that waits for its snapshot, is not retired. A clone that can never have it does not count.
func TestRetireTooEarly(t *testing.T) {
	t.Parallel()
	s, ctx := shared.store, t.Context()
	v, w := withSnapshot(t, s)
	if _, err := s.RetireVolume(ctx, v.VolumeID, 0); !errors.Is(err, ErrConflict) {
		t.Errorf("without clones: %v", err)
	}
	waits := makeClone(t, s, v)
	if _, err := s.RetireVolume(ctx, v.VolumeID, 0); !errors.Is(err, ErrConflict) {
		t.Errorf("a clone waits for its snapshot: %v", err)
	}
	if err := s.ReportSnapshots(ctx, v.VolumeID, w, result(&SnapshotTask{TaskID: waits.VolumeID, Kind: SnapshotHold}, "no such snapshot")); err != nil {
		t.Fatal(err)
	}
	held := heldClone(t, s, v, w)
	if _, err := s.RetireVolume(ctx, v.VolumeID, 0); !errors.Is(err, ErrLogInUse) {
		t.Errorf("while it is served: %v", err)
	}
	if err := s.CloseLog(ctx, w); err != nil {
		t.Fatal(err)
	}
	if _, err := s.RetireVolume(ctx, v.VolumeID, v.ModRevision+1); !errors.Is(err, ErrPrecondition) {
		t.Errorf("changed since: %v", err)
	}
	if left, err := s.RetireVolume(ctx, v.VolumeID, 0); err != nil || !slices.Equal(left.Clones, []string{held.VolumeID}) {
		t.Errorf("%+v, %v", left, err)
	}
	if err := endVolume(ctx, s, waits); err != nil || len(retiredOn(t, v)) != 1 {
		t.Errorf("delete the clone that never was: %v, kept for %v", err, retiredOn(t, v))
	}
}

// Generations of clones, each deleted before its clone: the deletion of the last one ends them, one after the other, and only then does the first
// volume let go of its snapshot.
func TestGenerations(t *testing.T) {
	t.Parallel()
	s, ctx := shared.store, t.Context()
	first, w := withSnapshot(t, s)
	last := heldClone(t, s, first, w)
	if err := s.CloseLog(ctx, w); err != nil {
		t.Fatal(err)
	}
	child := last.VolumeID
	var between []*Volume
	for range 3 {
		w := ref(open(t, s, last.Log.LogID, asGateway))
		if err := s.ReportSnapshots(ctx, last.VolumeID, w, listed(1, snapshot("monday"))); err != nil {
			t.Fatal(err)
		}
		next := heldClone(t, s, last, w)
		if err := s.CloseLog(ctx, w); err != nil {
			t.Fatal(err)
		}
		if _, err := s.RetireVolume(ctx, last.VolumeID, 0); err != nil {
			t.Fatal(err)
		}
		between, last = append(between, last), next
	}
	if err := s.DeleteVolume(ctx, last.VolumeID, 0, false); err != nil {
		t.Fatal(err)
	}
	for _, v := range slices.Backward(between) {
		rec, _ := recordOf[schema.CloneRecord](t, schema.CloneKey(first.VolumeID, child))
		if rec.State != schema.CloneHeld {
			t.Fatalf("the snapshot is %s, and %s is still there", rec.State, v.Name)
		}
		now, _ := s.View().Volume(last.VolumeID)
		if now.ClonedFrom.VolumeID != v.VolumeID || !slices.Equal(now.ClonedFrom.Retired.Clones, []string{last.VolumeID}) {
			t.Fatalf("next is %+v, want %s", now.ClonedFrom, v.Name)
		}
		if err := s.DropOrigin(ctx, last.VolumeID, v.VolumeID, 0); err != nil {
			t.Fatal(err)
		}
	}
	rec, _ := recordOf[schema.CloneRecord](t, schema.CloneKey(first.VolumeID, child))
	if err := s.DeleteVolume(ctx, last.VolumeID, 0, true); err != nil || rec.State != schema.CloneDeleted {
		t.Errorf("%v; the first volume's snapshot is %s", err, rec.State)
	}
}

func retireRaces() []race {
	s := shared.store
	kept := func(t *testing.T, v *Volume, clones ...*Volume) error {
		var ids []string
		for _, c := range clones {
			ids = append(ids, c.VolumeID)
		}
		if got := retiredOn(t, v); !equalSets(got, ids) {
			return fmt.Errorf("the objects are kept for %v, want %v", got, ids)
		}
		return nil
	}
	return []race{
		{"DeleteLog", "with a volume that is retired, and cloned meanwhile", schema.TableClones, func(t *testing.T, p *plan) error {
			v, _ := withClones(t, s, 1)
			r := cloneReq(t, s, v)
			p.before = func() error {
				_, err := s.CreateVolume(t.Context(), r)
				return err
			}
			_, err := shared.edges.RetireVolume(p.in(t.Context()), v.VolumeID, 0)
			return answered(err, ErrConflict)
		}},
		{"DeleteLog", "with a volume that is retired, and its store moved meanwhile", schema.TableVolumes, func(t *testing.T, p *plan) error {
			v, clones := withClones(t, s, 1)
			p.before = func() error {
				return s.MoveVolumeStore(t.Context(), v.VolumeID, VolumeStore{StoreID: v.Stores[0].StoreID, URL: "file:///elsewhere"}, 0)
			}
			_, err := shared.edges.RetireVolume(p.in(t.Context()), v.VolumeID, v.ModRevision)
			if errors.Is(err, ErrPrecondition) {
				return nil
			}
			return errors.Join(fmt.Errorf("retired though it had changed: %w", err), kept(t, v, clones...))
		}},
		{"DeleteLog", "with a clone whose origin is retired meanwhile", schema.TableVolumes, func(t *testing.T, p *plan) error {
			v, clones := withClones(t, s, 2)
			if err := s.DeleteVolume(t.Context(), clones[0].VolumeID, 0, false); err != nil {
				return err
			}
			p.before = func() error {
				_, err := s.RetireVolume(t.Context(), v.VolumeID, 0)
				return err
			}
			err := shared.edges.DeleteVolume(p.in(t.Context()), clones[0].VolumeID, 0, true)
			return errors.Join(err, kept(t, v, clones[1]))
		}},
		{"DeleteLog", "with a clone of a retired volume, and another one meanwhile", schema.TableRetired, func(t *testing.T, p *plan) error {
			v, clones := withClones(t, s, 3)
			if _, err := s.RetireVolume(t.Context(), v.VolumeID, 0); err != nil {
				return err
			}
			if err := s.DeleteVolume(t.Context(), clones[0].VolumeID, 0, false); err != nil {
				return err
			}
			p.before = func() error { return endVolume(t.Context(), s, clones[1]) }
			err := shared.edges.DeleteVolume(p.in(t.Context()), clones[0].VolumeID, 0, true)
			return errors.Join(err, kept(t, v, clones[2]))
		}},
		{"DeleteLog", "with a clone that never was, and its origin deleted meanwhile", schema.TableVolumes, func(t *testing.T, p *plan) error {
			v, w := withSnapshot(t, s)
			c := makeClone(t, s, v)
			if err := errors.Join(s.ReportSnapshots(t.Context(), v.VolumeID, w, result(&SnapshotTask{TaskID: c.VolumeID, Kind: SnapshotHold}, "no such snapshot")),
				s.CloseLog(t.Context(), w), s.DeleteVolume(t.Context(), c.VolumeID, 0, false)); err != nil {
				return err
			}
			p.before = func() error { return endVolume(t.Context(), s, v) }
			err := shared.edges.DeleteVolume(p.in(t.Context()), c.VolumeID, 0, true)
			rec, _ := recordOf[schema.CloneRecord](t, schema.CloneKey(v.VolumeID, c.VolumeID))
			return errors.Join(err, equal("record by a volume that is gone", rec != nil, false))
		}},
		{"DropOrigin", "of a clone of two, and the other one deleted meanwhile", schema.TableRetired, func(t *testing.T, p *plan) error {
			top, tops := withClones(t, s, 2) // one of them is retired, too
			w := ref(open(t, s, tops[0].Log.LogID, asGateway))
			if err := s.ReportSnapshots(t.Context(), tops[0].VolumeID, w, listed(1, snapshot("monday"))); err != nil {
				return err
			}
			last := heldClone(t, s, tops[0], w)
			if err := s.CloseLog(t.Context(), w); err != nil {
				return err
			}
			for _, v := range []*Volume{tops[0], top} {
				if _, err := s.RetireVolume(t.Context(), v.VolumeID, 0); err != nil {
					return err
				}
			}
			if err := s.DeleteVolume(t.Context(), last.VolumeID, 0, false); err != nil {
				return err
			}
			p.before = func() error { return endVolume(t.Context(), s, tops[1]) }
			err := shared.edges.DropOrigin(p.in(t.Context()), last.VolumeID, tops[0].VolumeID, 0)
			now, _ := recordOf[schema.VolumeRecord](t, schema.PrefixVolumes+last.VolumeID)
			if err == nil && (now.Origin == nil || now.Origin.VolumeID != top.VolumeID) {
				err = fmt.Errorf("nobody removes the objects of %s", top.Name)
			}
			return errors.Join(err, kept(t, top, last))
		}},
		{"DropOrigin", "its store moved meanwhile", schema.TableVolumes, func(t *testing.T, p *plan) error {
			v, clones := withClones(t, s, 1)
			_, err := s.RetireVolume(t.Context(), v.VolumeID, 0)
			if err != nil {
				return err
			}
			if err := s.DeleteVolume(t.Context(), clones[0].VolumeID, 0, false); err != nil {
				return err
			}
			p.before = func() error {
				rec, _ := recordOf[schema.VolumeRecord](t, schema.PrefixVolumes+clones[0].VolumeID)
				rec.Stores = []VolumeStore{{StoreID: uuid.NewString(), URL: "file:///elsewhere"}}
				return byHand(t.Context(), schema.PrefixVolumes+clones[0].VolumeID, *rec)
			}
			err = shared.edges.DropOrigin(p.in(t.Context()), clones[0].VolumeID, v.VolumeID, 0)
			rec, _ := recordOf[schema.VolumeRecord](t, schema.PrefixVolumes+clones[0].VolumeID)
			return errors.Join(err, equal("store", rec.Stores[0].URL, "file:///elsewhere"))
		}},
	}
}

func lostOfRetired() []lostAnswer {
	return []lostAnswer{
		{action: "DeleteLog", how: "with a volume that is retired", same: true, stage: func(t *testing.T, s *Store) (lostCall, func() error) {
			v, clones := withClones(t, s, 1)
			return func(ctx context.Context, s *Store) (any, error) { return s.RetireVolume(ctx, v.VolumeID, 0) }, func() error {
				return equal("clones", fmt.Sprint(retiredOn(t, v)), fmt.Sprint([]string{clones[0].VolumeID}))
			}
		}},
		{action: "DropOrigin", stage: func(t *testing.T, s *Store) (lostCall, func() error) {
			v, clones := withClones(t, s, 1)
			_, err := s.RetireVolume(t.Context(), v.VolumeID, 0)
			if err := errors.Join(err, s.DeleteVolume(t.Context(), clones[0].VolumeID, 0, false)); err != nil {
				t.Fatal(err)
			}
			return func(ctx context.Context, s *Store) (any, error) {
				return nil, s.DropOrigin(ctx, clones[0].VolumeID, v.VolumeID, 0)
			}, func() error { return equal("kept", retiredOn(t, v) != nil, false) }
		}},
	}
}

// A gateway may keep the snapshot after all, if it gets the task again from a server whose view lags: then the volume's objects are needed.
func TestDeleteVolumeWithACloneHeldAtLast(t *testing.T) {
	t.Parallel()
	s, ctx := shared.store, t.Context()
	v, w := withSnapshot(t, s)
	c := makeClone(t, s, v)
	for _, why := range []string{"the store is slow", ""} {
		if err := s.ReportSnapshots(ctx, v.VolumeID, w, result(&SnapshotTask{TaskID: c.VolumeID, Kind: SnapshotHold}, why)); err != nil {
			t.Fatal(err)
		}
	}
	if now, _ := s.View().Volume(c.VolumeID); !now.ClonedFrom.Held || now.ClonedFrom.Error != "" {
		t.Errorf("the clone says %+v", now.ClonedFrom)
	}
	if err := s.CloseLog(ctx, w); err != nil {
		t.Fatal(err)
	}
	if err := s.DeleteVolume(ctx, v.VolumeID, 0, false); !errors.Is(err, ErrConflict) {
		t.Errorf("deleted under its clone: %v", err)
	}
}

// A server whose view lags does not keep objects for a clone that is gone: nobody would ever remove them.
func TestALaggingServerRetiresVolumes(t *testing.T) {
	t.Parallel()
	s, ctx := shared.store, t.Context()
	late, g := lagging(t, Options{CallTimeout: 2 * time.Second})
	v, clones := withClones(t, s, 2)
	if err := late.View().WaitRevision(ctx, etcdRevision(t, s)); err != nil {
		t.Fatal(err)
	}
	g.close()
	if err := endVolume(ctx, s, clones[0]); err != nil {
		t.Fatal(err)
	}
	w := ref(open(t, s, v.Log.LogID, asGateway))
	if err := errors.Join(s.ReportSnapshots(ctx, v.VolumeID, w, result(taskOf(s, v, true), "")), s.CloseLog(ctx, w)); err != nil {
		t.Fatal(err)
	}
	if left, err := late.RetireVolume(ctx, v.VolumeID, 0); err == nil && !slices.Equal(left.Clones, []string{clones[1].VolumeID}) {
		t.Errorf("its objects are kept for %v, of which %s is gone", left.Clones, clones[0].VolumeID)
	}
	g.open()
	await.Until(t, "the view comes up, and the volume is retired", func() bool {
		left, err := late.RetireVolume(ctx, v.VolumeID, 0)
		return err == nil && slices.Equal(left.Clones, []string{clones[1].VolumeID})
	})
}

// Two commands delete the last two clones at once, through two servers: the client that is told to remove the objects first also finds out of which volume.
func TestALaggingServerKnowsTheLastClone(t *testing.T) {
	t.Parallel()
	s, ctx := shared.store, t.Context()
	late, g := lagging(t, Options{CallTimeout: 3 * time.Second})
	v, clones := withClones(t, s, 2)
	_, err := s.RetireVolume(ctx, v.VolumeID, 0)
	if err := errors.Join(err, s.DeleteVolume(ctx, clones[1].VolumeID, 0, false), late.View().WaitRevision(ctx, etcdRevision(t, s))); err != nil {
		t.Fatal(err)
	}
	g.close()
	if err := endVolume(ctx, s, clones[0]); err != nil {
		t.Fatal(err)
	}
	err = late.DeleteVolume(ctx, clones[1].VolumeID, 0, true)
	if now, _ := late.View().Volume(clones[1].VolumeID); errors.Is(err, ErrConflict) && len(now.ClonedFrom.Retired.Clones) > 1 {
		t.Errorf("%v, and the server shows %+v", err, now.ClonedFrom.Retired)
	}
}

// The store moves while a volume is being deleted, such as after a command that was cut off: the next one has to find the objects.
func TestStoreMovesDuringDeletion(t *testing.T) {
	t.Parallel()
	s, ctx := shared.store, t.Context()
	v := makeVolume(t, s)
	if err := s.DeleteVolume(ctx, v.VolumeID, 0, false); err != nil {
		t.Fatal(err)
	}
	to := VolumeStore{StoreID: v.Stores[0].StoreID, URL: "file:///elsewhere"}
	if err := s.MoveVolumeStore(ctx, v.VolumeID, to, 0); err != nil {
		t.Errorf("%v", err)
	}
	if now, _ := s.View().Volume(v.VolumeID); now.State != VolumeDeleting || now.Stores[0] != to {
		t.Errorf("it is %s, in %+v", now.State, now.Stores)
	}
	if err := s.DeleteVolume(ctx, v.VolumeID, 0, true); err != nil {
		t.Error(err)
	}
}
