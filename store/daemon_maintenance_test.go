package store

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/gravenio/graven/store/internal/schema"
)

func maintain(ctx context.Context, s *Store, daemonID string, lasts time.Duration) error {
	_, err := s.SetMaintenance(ctx, daemonID, lasts)
	return err
}

func isMaintained(t *testing.T, s *Store, daemonID string, want bool) error {
	t.Helper()
	rec, _ := recordIn[schema.MaintenanceRecord](t, s, schema.PrefixMaintenance+daemonID)
	return equal("in maintenance", rec != nil, want)
}

// maintainedDaemon returns a new daemon in maintenance, and the revision of that record.
func maintainedDaemon(t *testing.T, s *Store) (id string, mod int64) {
	t.Helper()
	id = daemon(t, s).DaemonID
	check(t, maintain(t.Context(), s, id, time.Hour))
	_, e := recordIn[schema.MaintenanceRecord](t, s, schema.PrefixMaintenance+id)
	return id, e.ModRevision
}

func TestMaintenancePostponesOnlyTheFirstLoss(t *testing.T) {
	t.Parallel()
	_, s := jobPair(t)
	l, _ := acked(t, s, 0, 1, 2)
	var disks []ReportDiskRequest
	for i, r := range l.Replicas {
		tellsOf(t, s, l, i, durable(0))
		disks = append(disks, disk(RegisterRequest{DaemonID: r.DaemonID, Incarnation: 1}))
		report(t, s, disks[i])
	}
	v, _ := diskVolume(t, s, disks[:2]...)
	want := func(when string, postponed bool) {
		t.Helper()
		seen, _ := s.View().Volume(v.VolumeID)
		s.view.core.RLock()
		defer s.view.core.RUnlock()
		planned, _ := s.view.t.planLog(l.LogID)
		told := s.view.t.Endpoints(s.view.t.Logs[l.LogID].Rec.Replicas)
		for i, is := range []bool{postponed, false} {
			if got := [3]bool{seen.Copies[i].Postponed, planned.Replicas[i].Postponed, told[i].Postponed}; got != [3]bool{is, is, is} {
				t.Errorf("%s, daemon %d: postponed for gateway, planner and writer: %v", when, i, got)
			}
		}
	}
	id := disks[0].DaemonID
	expire(t, s, schema.PrefixLive+id)
	want("before", false)
	check(t, maintain(t.Context(), s, id, time.Hour))
	want("in maintenance", true)
	check(t, maintain(t.Context(), s, id, 0))
	want("afterwards", false)
	check(t, maintain(t.Context(), s, id, time.Hour))
	expire(t, s, schema.PrefixLive+disks[1].DaemonID)
	want("after a second loss", false)
}

func TestMaintenanceKeepsAnIdleVolumesCopy(t *testing.T) {
	t.Parallel()
	_, s := jobPair(t)
	disks := withDisks(t, s, 3)
	v, _ := diskVolume(t, s, disks[:2]...)
	set, _ := recordIn[schema.CopySetRecord](t, s, schema.PrefixCopies+v.VolumeID)
	withThird := *set // as a gateway leaves it that has written while the first daemon was down
	withThird.Copies = []schema.CopyRecord{set.Copies[0], set.Copies[1], {CopyID: "third", DaemonID: disks[2].DaemonID, DiskID: disks[2].DiskID}}
	withThird.Copies[0].Complete = false
	expire(t, s, schema.PrefixLive+disks[0].DaemonID)
	for _, lasts := range []time.Duration{time.Hour, 0} {
		check(t, maintain(t.Context(), s, disks[0].DaemonID, lasts))
		s.view.core.Lock()
		s.view.t.Planner.Limits.GraceSeconds = 0
		rebuilt, filled := s.view.t.copies.NeedsGateway(set, false), s.view.t.copies.NeedsGateway(&withThird, false)
		s.view.core.Unlock()
		check(t, equal("rebuilt", rebuilt, lasts == 0), equal("the third copy is filled", filled, lasts == 0))
	}
}

func TestMaintenanceMovesAGateway(t *testing.T) {
	t.Parallel()
	_, s := jobPair(t)
	ctx, v := t.Context(), idleWithSnapshot(t, s)
	from, to := hostGateway(t, s, v).DaemonID, v.Log.Replicas[1].DaemonID
	check(t, maintain(ctx, s, from, time.Hour))
	if seen, _ := s.View().Volume(v.VolumeID); !seen.Publication.Stays ||
		s.view.publications.GatewayMove(v.VolumeID) != nil {
		t.Errorf("without another proxy: %+v", seen.Publication)
	}
	_, _, err := s.AnnounceProxy(ctx, ctx, to, Proxy{Address: "127.0.0.1:10810", Gateways: 64, Stores: []string{v.Stores[0].URL}}, "")
	check(t, err)
	if m := s.view.publications.GatewayMove(v.VolumeID); (m == nil || m.To != to) &&
		s.view.publications.Route(v.VolumeID).DaemonID != to {
		t.Errorf("the gateway does not move: %+v", m)
	}
}

func TestMaintenanceEndsByItself(t *testing.T) {
	t.Parallel()
	s, _ := leading(t, own(t, t.TempDir()), time.Second)
	lasting, _ := maintainedDaemon(t, knowingServers(t, s, 1))
	short := daemon(t, s).DaemonID
	check(t, maintain(t.Context(), s, short, time.Second))
	awaitEntry(t, s, JournalMaintenanceEnded, 1, "has passed")
	check(t, isMaintained(t, s, short, false), isMaintained(t, s, lasting, true))
}

func TestMaintenanceEndsWithItsDaemon(t *testing.T) {
	t.Parallel()
	s := shared.store
	for _, lost := range []bool{false, true} {
		id, _ := maintainedDaemon(t, s)
		expire(t, s, schema.PrefixLive+id)
		check(t, s.DeleteDaemon(t.Context(), id, lost, 0), isMaintained(t, s, id, false))
	}
}

func tellingsOfMaintenance() []telling {
	sets := func(lasts time.Duration) func(*testing.T, *Store) (func(context.Context) error, string) {
		return func(t *testing.T, s *Store) (func(context.Context) error, string) {
			id := daemon(t, s).DaemonID
			check(t, maintain(t.Context(), s, id, time.Hour-lasts))
			return func(ctx context.Context) error { return maintain(ctx, s, id, lasts) }, id
		}
	}
	return []telling{{kind: JournalMaintenanceBegun, stage: sets(time.Hour)}, {kind: JournalMaintenanceEnded, stage: sets(0)}}
}

func maintenanceRaces() []race {
	s := shared.store
	return []race{
		{"SetMaintenance", "deleted meanwhile", schema.TableDaemons, func(t *testing.T, p *plan) error {
			id := away(t).DaemonID
			p.before = func() error { return s.DeleteDaemon(t.Context(), id, false, 0) }
			return errors.Join(answered(maintain(p.in(t.Context()), shared.edges, id, time.Hour), ErrNotFound), isMaintained(t, s, id, false))
		}},
		{"end a maintenance", "another leader", schema.TableElection, func(t *testing.T, p *plan) error {
			id, mod := maintainedDaemon(t, s)
			l := elected(t)
			p.before = l.deposed(t)
			return errors.Join(l.endMaintenance(p.in(t.Context()), id, mod), isMaintained(t, s, id, true))
		}},
		{"end a maintenance", "extended meanwhile", schema.TableMaintenance, func(t *testing.T, p *plan) error {
			id, mod := maintainedDaemon(t, s)
			p.before = func() error { return maintain(t.Context(), s, id, 2*time.Hour) }
			return errors.Join(elected(t).endMaintenance(p.in(t.Context()), id, mod), isMaintained(t, s, id, true))
		}},
	}
}

func lostOfMaintenance() []lostAnswer {
	return []lostAnswer{
		{action: "SetMaintenance", stage: func(t *testing.T, s *Store) (lostCall, func() error) {
			id := daemon(t, s).DaemonID
			call := func(ctx context.Context, s *Store) (any, error) { return nil, maintain(ctx, s, id, time.Hour) }
			return call, func() error { return isMaintained(t, s, id, true) }
		}},
		{action: "end a maintenance", stage: func(t *testing.T, s *Store) (lostCall, func() error) {
			id, mod := maintainedDaemon(t, s)
			return led(elected(t), func(ctx context.Context, l *leader) error { return l.endMaintenance(ctx, id, mod) }), func() error {
				return errors.Join(isMaintained(t, s, id, false), equal("entries", entriesOf(t, s, JournalMaintenanceEnded, id), 1))
			}
		}},
	}
}
