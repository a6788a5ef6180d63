package store

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/store/internal/copies"
	"github.com/gravenio/graven/store/internal/schema"
)

func TestNewVolumeWithThreeCopies(t *testing.T) {
	t.Parallel()
	f := newFillingDisks(t, Options{VolumeCopies: 3}, 100, 100)
	three, two := onDisks(t, f.s), onDisks(t, f.s)
	if _, err := f.s.CreateVolume(t.Context(), three); err == nil || !strings.Contains(err.Error(), "needs 3 copies on different hosts") {
		t.Errorf("on two hosts: %v", err)
	}
	f.add(100 << 30)
	two.Copies = 2
	for want, r := range map[int]CreateVolumeRequest{2: two, 3: three} {
		v, err := f.s.CreateVolume(t.Context(), r)
		check(t, err)
		set, _ := recordIn[schema.CopySetRecord](t, f.s, schema.PrefixCopies+v.VolumeID)
		if len(v.Copies) != want || v.WantedCopies != want || (set.V == schema.Version) != (want == 2) {
			t.Errorf("%d copies: %+v", want, set)
		}
	}
}

func TestSetCopyPolicy(t *testing.T) {
	t.Parallel()
	f := newFillingDisks(t, Options{}, 100, 100)
	s, ctx := f.s, t.Context()
	v, r := f.volume(1 << 30)
	if err := s.SetCopyPolicy(ctx, v.Name, CopyPolicy{Copies: 3}); !errors.Is(err, ErrConflict) {
		t.Errorf("beside an older gateway: %v", err)
	}
	check(t, s.CloseLog(ctx, r.Writer))
	if err := s.SetCopyPolicy(ctx, v.Name, CopyPolicy{Copies: 3}); !errors.As(err, new(*NoDiskError)) {
		t.Errorf("on two hosts: %v", err)
	}
	f.add(100 << 30)
	check(t, s.SetCopyPolicy(ctx, v.Name, CopyPolicy{Copies: 3}))
	if asked := slices.Concat(report(t, s, f.disks[0]).Tend, report(t, s, f.disks[1]).Tend); len(asked) > 0 || len(s.View().WeakCopies()) != 1 {
		t.Errorf("older agents repair %v; degraded: %v", asked, s.View().WeakCopies())
	}
	if f.disks[1].ClientLevel = 1; len(report(t, s, f.disks[1]).Tend) != 1 {
		t.Error("no agent adds the copy")
	}
	if _, err := s.OpenLog(ctx, OpenLogRequest{Log: v.Log.LogID, Volume: true}); err == nil || !strings.Contains(err.Error(), "upgrade it") {
		t.Fatalf("an older gateway opens the volume: %v", err)
	}
	r.Writer, r.Add = ref(open(t, s, v.Log.LogID, asGateway, func(r *OpenLogRequest) { r.ClientLevel = 1 })), true
	for level, want := range []error{ErrInvalid, ErrConflict} { // the request was made for two copies
		r.ClientLevel = level
		if _, err := s.ChangeCopies(ctx, v.Name, r); !errors.Is(err, want) {
			t.Errorf("level %d: %v, want %v", level, err, want)
		}
	}
}

// idleDiskVolume returns a closed volume in the shared etcd, with copies on the first two of three disks.
func idleDiskVolume(t *testing.T, s *Store) (*Volume, []ReportDiskRequest) {
	t.Helper()
	ds := withDisks(t, s, 3)
	v, r := diskVolume(t, s, ds[:2]...)
	check(t, s.CloseLog(t.Context(), r.Writer))
	return v, ds
}

func copyPolicyRaces() []race {
	s, three := shared.store, CopyPolicy{Copies: 3}
	return []race{
		{"SetCopyPolicy", "opened by an older gateway", schema.TableLogs, func(t *testing.T, p *plan) error {
			v, _ := idleDiskVolume(t, s)
			p.before = opened(t, v.Log.LogID, asGateway)
			return answered(shared.edges.SetCopyPolicy(p.in(t.Context()), v.VolumeID, three), ErrConflict)
		}},
		{"SetCopyPolicy", "renamed meanwhile", schema.TableVolumes, func(t *testing.T, p *plan) error {
			v, _ := idleDiskVolume(t, s)
			p.before = func() error { return s.RenameVolume(t.Context(), v.VolumeID, v.Name+"2") }
			err := shared.edges.SetCopyPolicy(p.in(t.Context()), v.VolumeID, three)
			rec, _ := recordOf[schema.VolumeRecord](t, schema.PrefixVolumes+v.VolumeID)
			return errors.Join(err, equal("the name", rec.Name, v.Name+"2"))
		}},
		{"SetCopyPolicy", "set meanwhile", schema.TableCopies, func(t *testing.T, p *plan) error {
			v, _ := idleDiskVolume(t, s)
			p.before = thirdCopyByOlderServer(t, v.VolumeID)
			err := shared.edges.SetCopyPolicy(p.in(t.Context()), v.VolumeID, CopyPolicy{Locality: new(false)})
			set, _ := recordOf[schema.CopySetRecord](t, schema.PrefixCopies+v.VolumeID)
			return errors.Join(err, equal("the wanted copies", set.Wanted(), 3))
		}},
		{"OpenLog", "a third copy wanted", schema.TableCopies, func(t *testing.T, p *plan) error {
			v, _ := idleDiskVolume(t, s)
			p.before = thirdCopyByOlderServer(t, v.VolumeID)
			_, err := shared.edges.OpenLog(p.in(t.Context()), OpenLogRequest{Log: v.Log.LogID, Volume: true})
			return answered(err, ErrInvalid)
		}},
		{"MoveCopy", "the other copy moves", schema.TableTasks, func(t *testing.T, p *plan) error {
			v, ds := idleDiskVolume(t, s)
			p.before = func() error {
				_, err := s.MoveCopy(t.Context(), v.VolumeID, ds[1].DaemonID, ds[2].DaemonID)
				return err
			}
			_, err := shared.edges.MoveCopy(p.in(t.Context()), v.VolumeID, ds[0].DaemonID, ds[2].DaemonID)
			return answered(err, ErrConflict)
		}},
	}
}

// thirdCopyByOlderServer sets the count as a server of 0.10.0 does, which leaves the volume's record alone.
func thirdCopyByOlderServer(t *testing.T, volume string) func() error {
	return func() error {
		set, e := recordOf[schema.CopySetRecord](t, schema.PrefixCopies+volume)
		set.Want(3)
		return byHand(t.Context(), e.Key, *set)
	}
}

func lostOfCopyPolicies() []lostAnswer {
	return []lostAnswer{{action: "SetCopyPolicy", stage: func(t *testing.T, s *Store) (lostCall, func() error) {
		v, _ := idleDiskVolume(t, s)
		return func(ctx context.Context, s *Store) (any, error) {
				return nil, s.SetCopyPolicy(ctx, v.VolumeID, CopyPolicy{Copies: 3})
			}, func() error {
				set, _ := recordOf[schema.CopySetRecord](t, schema.PrefixCopies+v.VolumeID)
				return equal("the number of the set", set.Number, 2)
			}
	}}, {action: "MoveCopy", stage: func(t *testing.T, s *Store) (lostCall, func() error) {
		v, ds := idleDiskVolume(t, s)
		return func(ctx context.Context, s *Store) (any, error) {
				return s.MoveCopy(ctx, v.VolumeID, ds[0].DaemonID, ds[2].DaemonID)
			}, func() error {
				task, _ := recordOf[schema.TaskRecord](t, schema.PrefixTasks+copies.CopyMoveID(v.Copies[0].CopyID))
				return equal("the attempts", task.Attempts, 1)
			}
	}}}
}
