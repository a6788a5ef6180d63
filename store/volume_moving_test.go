package store

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/google/uuid"

	"github.com/gravenio/graven/store/internal/schema"
)

func elsewhere() VolumeStore {
	return VolumeStore{StoreID: uuid.NewString(), URL: "file:///elsewhere/" + uuid.NewString()}
}

// moving returns a volume on its way to another store, and the writer of its log.
func moving(t *testing.T, s *Store, v *Volume, to VolumeStore) WriterRef {
	t.Helper()
	if err := s.MoveVolume(t.Context(), v.VolumeID, to); err != nil {
		t.Fatal(err)
	}
	return ref(open(t, s, v.Log.LogID, asGateway))
}

func storesOf(t *testing.T, v *Volume) (stores []VolumeStore, former []FormerStore) {
	t.Helper()
	rec, _ := recordOf[schema.VolumeRecord](t, schema.PrefixVolumes+v.VolumeID)
	if rec == nil {
		return nil, nil
	}
	return rec.Stores, rec.Former
}

// A volume moves, is called back, and never returns to a store that it has left.
func TestMoveVolume(t *testing.T) {
	t.Parallel()
	s, ctx := shared.store, t.Context()
	v := makeVolume(t, s)
	first, second := v.Stores[0], elsewhere()
	is := func(what string, want ...VolumeStore) {
		t.Helper()
		if got, _ := storesOf(t, v); !slices.Equal(got, want) {
			t.Errorf("%s: it is in %v, want %v", what, got, want)
		}
	}
	move := func(to VolumeStore, want error) {
		t.Helper()
		if err := s.MoveVolume(ctx, v.VolumeID, to); !errors.Is(err, want) {
			t.Errorf("move to %v: %v, want %v", to, err, want)
		}
	}
	move(first, nil)
	is("moved to where it is", first)
	move(VolumeStore{StoreID: "x", URL: "file:///x"}, ErrInvalid)
	move(second, nil)
	move(second, nil)
	is("on its way", first, second)
	move(elsewhere(), ErrConflict)
	if _, err := s.CreateVolume(ctx, CreateVolumeRequest{
		Name: logName(t),
		From: &SnapshotOf{Volume: v.Name, Snapshot: "s"}, Log: volumeReq(t, s).Log,
	}); !errors.Is(err, ErrConflict) {
		t.Errorf("a clone of it: %v", err)
	}
	move(first, nil)
	is("called back", second, first)
	w := ref(open(t, s, v.Log.LogID, asGateway))
	if err := s.VolumeArrived(ctx, v.VolumeID, w, second.StoreID, false); !errors.Is(err, ErrConflict) {
		t.Errorf("arrived where it shall not be: %v", err)
	}
	if err := s.VolumeArrived(ctx, v.VolumeID, w, first.StoreID, false); err != nil {
		t.Error(err)
	}
	is("back", first)
	if _, former := storesOf(t, v); !slices.Equal(former, []FormerStore{{VolumeStore: second, Emptied: false}}) {
		t.Errorf("it was in %v", former)
	}
	for range 2 {
		if err := s.VolumeArrived(ctx, v.VolumeID, w, second.StoreID, true); err != nil {
			t.Error(err)
		}
	}
	if _, former := storesOf(t, v); !slices.Equal(former, []FormerStore{{VolumeStore: second, Emptied: true}}) {
		t.Errorf("it was in %v", former)
	}
	expire(t, s, schema.PrefixWriters+v.Log.LogID)
	move(second, ErrConflict)
	is("not moved to where it was", first)
}

// While it moves to the daemons' disks and back, a volume has copies there.
func TestMoveVolumeToDisks(t *testing.T) {
	t.Parallel()
	s, ctx := shared.store, t.Context()
	v := makeVolume(t, s)
	for _, r := range v.Log.Replicas {
		attractCopies(t, s, r.DaemonID)
	}
	disks := VolumeStore{StoreID: v.VolumeID, URL: ClusterStore}
	w := moving(t, s, v, disks)
	set, err := s.ChangeCopies(ctx, v.VolumeID, ChangeCopiesRequest{Writer: w})
	if err != nil || len(set.Copies) != schema.DefaultCopies {
		t.Fatalf("the copies are %+v, %v", set, err)
	}
	if err := s.VolumeArrived(ctx, v.VolumeID, w, disks.StoreID, false); err != nil {
		t.Fatal(err)
	}
	expire(t, s, schema.PrefixWriters+v.Log.LogID)
	w = moving(t, s, v, elsewhere())
	now, _ := storesOf(t, v)
	if err := s.VolumeArrived(ctx, v.VolumeID, w, now[1].StoreID, false); err != nil {
		t.Fatal(err)
	}
	if left, _ := recordOf[schema.CopySetRecord](t, schema.PrefixCopies+v.VolumeID); left != nil {
		t.Errorf("it still has the copies %+v", left.Copies)
	}
	for _, c := range set.Copies {
		if left, _ := recordOf[schema.UnneededRecord](t, schema.UnneededKey(c.DaemonID, c.CopyID)); left == nil {
			t.Errorf("daemon %s keeps copy %s", c.DaemonID, c.CopyID)
		}
	}
	if _, former := storesOf(t, v); len(former) != 1 {
		t.Errorf("it was in %v", former)
	}
}

// After a restore of etcd, the record gets the store in which the volume has been since.
func TestVolumeFoundElsewhere(t *testing.T) {
	t.Parallel()
	s, ctx := shared.store, t.Context()
	v := makeVolume(t, s)
	first, to := v.Stores[0], elsewhere()
	if err := s.MoveVolumeStore(ctx, v.VolumeID, to, 0); err != nil {
		t.Fatal(err)
	}
	if now, former := storesOf(t, v); !slices.Equal(now, []VolumeStore{to}) || !slices.Equal(former, []FormerStore{{VolumeStore: first, Emptied: false}}) {
		t.Errorf("it is in %v, and was in %v", now, former)
	}
	if err := s.MoveVolumeStore(ctx, v.VolumeID, first, 0); err != nil { // the operator was wrong
		t.Fatal(err)
	}
	if _, former := storesOf(t, v); !slices.Equal(former, []FormerStore{{VolumeStore: to, Emptied: false}}) {
		t.Errorf("it is in %v again, and a gateway would empty %v", first, former)
	}
	disks := VolumeStore{StoreID: v.VolumeID, URL: ClusterStore}
	if err := s.MoveVolumeStore(ctx, v.VolumeID, disks, 0); !errors.Is(err, ErrInvalid) {
		t.Errorf("to disks that have nothing of it: %v", err)
	}
	found(t, s, v, withDisks(t, s, 1)[0])
	if err := s.MoveVolumeStore(ctx, v.VolumeID, disks, 0); err != nil {
		t.Fatal(err)
	}
	if set, _ := recordOf[schema.CopySetRecord](t, schema.PrefixCopies+v.VolumeID); set == nil || len(set.Copies) > 0 {
		t.Errorf("its copies are %+v, which only its log knows", set)
	}
}

// An operator who names another store for a volume on the daemons' disks does not make the daemons remove it.
func TestSetStoreRemovesNoCopy(t *testing.T) {
	t.Parallel()
	s := startOwn(t, own(t, t.TempDir()), Options{})
	ds := withDisks(t, s, 2)
	v, _ := diskVolume(t, s, ds...)
	if err := s.MoveVolumeStore(t.Context(), v.VolumeID, elsewhere(), 0); !errors.Is(err, ErrInvalid) {
		t.Errorf("while it has complete copies: %v", err)
	}
	setBack(t, "other", s)
	if err := s.MoveVolumeStore(t.Context(), v.VolumeID, elsewhere(), 0); err != nil {
		t.Errorf("after a restore: %v", err)
	}
	for _, c := range v.Copies {
		if left, _ := recordIn[schema.UnneededRecord](t, s, schema.UnneededKey(c.DaemonID, c.CopyID)); left != nil {
			t.Errorf("daemon %s has to remove its copy", c.DaemonID)
		}
	}
}

func moveRaces() []race {
	s := shared.store
	move := func(t *testing.T, p *plan, v *Volume) error {
		return shared.edges.MoveVolume(p.in(t.Context()), v.VolumeID, elsewhere())
	}
	arrived := func(t *testing.T, p *plan, v *Volume, w WriterRef) error {
		now, _ := storesOf(t, v)
		return shared.edges.VolumeArrived(p.in(t.Context()), v.VolumeID, w, now[len(now)-1].StoreID, false)
	}
	return []race{
		{"MoveVolume", "its deletion begun meanwhile", schema.TableVolumes, func(t *testing.T, p *plan) error {
			v := makeVolume(t, s)
			p.before = func() error { return s.DeleteVolume(t.Context(), v.VolumeID, 0, false) }
			return answered(move(t, p, v), ErrConflict)
		}},
		{"MoveVolume", "cloned meanwhile", schema.TableClones, func(t *testing.T, p *plan) error {
			v, _ := withClones(t, s, 0)
			r := cloneReq(t, s, v)
			p.before = func() error {
				_, err := s.CreateVolume(t.Context(), r)
				return err
			}
			return answered(move(t, p, v), ErrConflict)
		}},
		{"VolumeArrived", "taken over meanwhile", schema.TableLogs, func(t *testing.T, p *plan) error {
			v := makeVolume(t, s)
			w := moving(t, s, v, elsewhere())
			p.before = opened(t, v.Log.LogID, asGateway, takeover)
			return answered(arrived(t, p, v, w), ErrSuperseded)
		}},
		{"VolumeArrived", "called back meanwhile", schema.TableVolumes, func(t *testing.T, p *plan) error {
			v := makeVolume(t, s)
			w := moving(t, s, v, elsewhere())
			expire(t, s, schema.PrefixWriters+v.Log.LogID) // else the gateway would be asked
			p.before = func() error { return s.MoveVolume(t.Context(), v.VolumeID, v.Stores[0]) }
			return answered(arrived(t, p, v, w), ErrConflict)
		}},
		{"VolumeArrived", "its copies on disks changed meanwhile", schema.TableCopies, func(t *testing.T, p *plan) error {
			ds := withDisks(t, s, 3)
			v, r := diskVolume(t, s, ds[:2]...)
			expire(t, s, schema.PrefixWriters+v.Log.LogID)
			w := moving(t, s, v, elsewhere())
			r.Adopt, r.Writer = []string{found(t, s, v, ds[2])}, w
			p.before = func() error {
				_, err := s.ChangeCopies(t.Context(), v.VolumeID, r)
				return err
			}
			err := arrived(t, p, v, w)
			left, _ := recordOf[schema.UnneededRecord](t, schema.UnneededKey(ds[2].DaemonID, r.Adopt[0]))
			return errors.Join(err, equal("to be removed", left != nil, true))
		}},
		{"VolumeArrived", "a daemon with a copy deleted meanwhile", schema.TableDaemons, func(t *testing.T, p *plan) error {
			ds := withDisks(t, s, 2)
			v, _ := diskVolume(t, s, ds...)
			expire(t, s, schema.PrefixWriters+v.Log.LogID)
			w := moving(t, s, v, elsewhere())
			expire(t, s, schema.PrefixLive+ds[0].DaemonID)
			p.before = func() error { return gone(t.Context(), schema.PrefixDaemons+ds[0].DaemonID) }
			err := arrived(t, p, v, w)
			left, _ := recordOf[schema.UnneededRecord](t, schema.UnneededKey(ds[0].DaemonID, v.Copies[0].CopyID))
			return errors.Join(err, equal("to be removed there", left != nil, false))
		}},
	}
}

func lostOfMoves() []lostAnswer {
	return []lostAnswer{
		{action: "MoveVolume", stage: func(t *testing.T, s *Store) (lostCall, func() error) {
			v, to := makeVolume(t, s), elsewhere()
			return func(ctx context.Context, s *Store) (any, error) { return nil, s.MoveVolume(ctx, v.VolumeID, to) }, func() error {
				now, _ := storesOf(t, v)
				return equal("stores", len(now), 2)
			}
		}},
		{action: "VolumeArrived", stage: func(t *testing.T, s *Store) (lostCall, func() error) {
			v, to := makeVolume(t, s), elsewhere()
			w := moving(t, s, v, to)
			return func(ctx context.Context, s *Store) (any, error) {
					return nil, s.VolumeArrived(ctx, v.VolumeID, w, to.StoreID, false)
				}, func() error {
					now, former := storesOf(t, v)
					return errors.Join(equal("store", now[0], to), equal("former stores", len(former), 1))
				}
		}},
	}
}
