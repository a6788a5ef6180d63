package store

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	caller "github.com/gravenio/graven/internal/auth/identity"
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
	check(t, s.CloseLog(ctx, r.Writer))
	if err := s.SetCopyPolicy(ctx, v.Name, CopyPolicy{Copies: 3}); !errors.As(err, new(*NoDiskError)) {
		t.Errorf("on two hosts: %v", err)
	}
	f.add(100 << 30)
	check(t, s.SetCopyPolicy(ctx, v.Name, CopyPolicy{Copies: 3}))
	asked := slices.Concat(report(t, s, f.disks[0]).Tend, report(t, s, f.disks[1]).Tend)
	if len(asked) != 1 || len(s.View().WeakCopies()) != 1 {
		t.Errorf("agents repair %v; degraded: %v", asked, s.View().WeakCopies())
	}
	r.Writer, r.Add = ref(open(t, s, v.Log.LogID, asGateway)), true
	check(t, answered(errorOnly(s.ChangeCopies(ctx, v.Name, r)), ErrConflict)) // the request was made for two copies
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
		{"SetCopyPolicy", "given to another", schema.TableLogs, func(t *testing.T, p *plan) error {
			v, _ := idleDiskVolume(t, s)
			giveTo := func(owner string) error { // by hand, so that only the log's comparison stands
				rec, e := recordOf[schema.LogRecord](t, schema.PrefixLogs+v.Log.LogID)
				rec.Owner = owner
				return byHand(t.Context(), e.Key, *rec)
			}
			check(t, giveTo("ann"))
			p.before = func() error { return giveTo("bob") }
			ann := as(t, "ann", caller.RoleClient)
			return answered(shared.edges.SetCopyPolicy(p.in(ann), v.VolumeID, three), ErrForeignLog)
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
			p.before = thirdCopyByHand(t, v.VolumeID)
			err := shared.edges.SetCopyPolicy(p.in(t.Context()), v.VolumeID, CopyPolicy{Locality: new(false)})
			set, _ := recordOf[schema.CopySetRecord](t, schema.PrefixCopies+v.VolumeID)
			return errors.Join(err, equal("the wanted copies", set.Wanted(), 3))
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

// thirdCopyByHand sets the count, and leaves the volume's record alone.
func thirdCopyByHand(t *testing.T, volume string) func() error {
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
