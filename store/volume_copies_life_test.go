package store

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/auth/grant"
	caller "github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/store/internal/copies"
	"github.com/gravenio/graven/store/internal/schema"
)

// clonedOnDisks returns a volume with a copy on each of two disks, and its clone, for which it keeps its snapshot. No gateway serves it.
func clonedOnDisks(t *testing.T, s *Store) (v, clone *Volume, ds []ReportDiskRequest) {
	t.Helper()
	ds = withDisks(t, s, 2)
	v, r := diskVolume(t, s, ds...)
	if err := s.ReportSnapshots(t.Context(), v.VolumeID, r.Writer, listed(1, snapshot("monday"))); err != nil {
		t.Fatal(err)
	}
	clone = heldClone(t, s, v, r.Writer)
	if err := s.CloseLog(t.Context(), r.Writer); err != nil {
		t.Fatal(err)
	}
	return v, clone, ds
}

// retiredOnDisks is clonedOnDisks after the deletion of the volume, when that of its clone has begun.
func retiredOnDisks(t *testing.T, s *Store) (v, clone *Volume, ds []ReportDiskRequest) {
	t.Helper()
	v, clone, ds = clonedOnDisks(t, s)
	_, err := s.RetireVolume(t.Context(), v.VolumeID, 0)
	if err := errors.Join(err, s.DeleteVolume(t.Context(), clone.VolumeID, 0, false)); err != nil {
		t.Fatal(err)
	}
	return v, clone, ds
}

// claims returns what a grant allows.
func claims(t *testing.T, s *Store, set *CopySet) grant.StoreClaims {
	t.Helper()
	rules, err := s.rules(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	keys, err := grant.ParseKeys(rules.Keys)
	if err != nil {
		t.Fatal(err)
	}
	c, _, err := grant.Ring{Keys: keys}.VerifyStore(set.Grant)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// When a volume is deleted, its daemons remove its copies. They are asked until a report that was made later no longer lists them.
func TestDeletedVolumesLeaveNoCopies(t *testing.T) {
	t.Parallel()
	s := shared.store
	ds := withDisks(t, s, 2)
	v, r := diskVolume(t, s, ds...)
	if err := errors.Join(s.CloseLog(t.Context(), r.Writer), s.DeleteVolume(t.Context(), v.VolumeID, 0, false)); err != nil {
		t.Fatal(err)
	}
	if c := claims(t, s, changed(t, s, v, ChangeCopiesRequest{})); len(c.Write) != 2 || len(c.Read) != 0 {
		t.Errorf("a client that deletes it may use %+v", c)
	}
	if err := s.DeleteVolume(t.Context(), v.VolumeID, 0, true); err != nil {
		t.Fatal(err)
	}
	want := []string{v.Copies[0].CopyID}
	d := ds[0]
	d.Copies = []StoredCopy{{CopyID: want[0], VolumeID: v.VolumeID, Bytes: 7}}
	for range 3 {
		if tasks := report(t, s, d); !slices.Equal(tasks.Remove, want) {
			t.Errorf("to be removed: %v", tasks.Remove)
		}
	}
	away := ds[0]
	away.Error = "not mounted"
	for range 2 {
		if tasks := report(t, s, away); !slices.Equal(tasks.Remove, want) {
			t.Errorf("while the disk is away: %v", tasks.Remove)
		}
	}
	if tasks := report(t, s, ds[0]); len(tasks.Remove) != 0 {
		t.Errorf("after it was removed: %v", tasks.Remove)
	}

	// A report that was on its way when the copy was discarded says nothing.
	v, r = diskVolume(t, s, ds...)
	r.Remove = []string{v.Copies[0].CopyID}
	changed(t, s, v, r)
	for i, n := range []int{1, 0} {
		if tasks := report(t, s, ds[0]); len(tasks.Remove) != n {
			t.Errorf("report %d: %v", i, tasks.Remove)
		}
	}
}

// A clone has copies of its own, and reads those of its origin, also when that is deleted. These go with the clone.
func TestClonesOnDisks(t *testing.T) {
	t.Parallel()
	s := shared.store
	v, clone, ds := clonedOnDisks(t, s)
	origin := copies.IDsOfCopies(v.Copies)
	if len(clone.Copies) != 2 || clone.Copies[0].VolumeID != clone.VolumeID || clone.Stores[0] != v.Stores[0] {
		t.Fatalf("clone: %+v", clone)
	}
	reads := func(what string) {
		t.Helper()
		set := changed(t, s, clone, ChangeCopiesRequest{})
		if c := claims(t, s, set); !equalSets(copies.IDsOfCopies(set.Origins), origin) ||
			!equalSets(c.Read, append(copies.IDsOfCopies(clone.Copies), origin...)) {
			t.Errorf("%s: the clone reads %+v", what, c)
		}
	}
	reads("at first")
	w := ref(open(t, s, clone.Log.LogID, asGateway))
	if c := claims(t, s, changed(t, s, clone, ChangeCopiesRequest{Writer: w})); !equalSets(c.Write,
		copies.IDsOfCopies(clone.Copies)) || !equalSets(c.Read, origin) {
		t.Errorf("the clone's gateway may use %+v", c)
	}
	if _, err := s.RetireVolume(t.Context(), v.VolumeID, 0); err != nil {
		t.Fatal(err)
	}
	reads("after the deletion of its origin")
	if c := claims(t, s, changed(t, s, v, ChangeCopiesRequest{})); !equalSets(c.Write, origin) {
		t.Errorf("who removes what no clone needs may use %+v", c)
	}
	// The gateway of a clone replaces copies that are lost, if it has the rights of the origin's owner.
	all := changed(t, s, v, ChangeCopiesRequest{Writer: w})
	if set := changed(t, s, v, ChangeCopiesRequest{Writer: w, Number: all.Number, Incomplete: origin[1:]}); set.Copies[1].Complete || set.Number != all.Number+1 {
		t.Errorf("changed for the clone: %+v", set)
	}
	other, _ := servedVolume(t, s)
	stranger, _ := s.View().Log(other.Log.LogID)
	if _, err := s.ChangeCopies(t.Context(), v.VolumeID, ChangeCopiesRequest{Writer: WriterRef{WriterID: stranger.Writer.WriterID, Epoch: 1}, Add: true}); !errors.Is(err, ErrNotFound) {
		t.Errorf("changed by the gateway of another volume: %v", err)
	}
	if err := errors.Join(s.CloseLog(t.Context(), w), s.DeleteVolume(t.Context(), clone.VolumeID, 0, false), s.DropOrigin(t.Context(), clone.VolumeID, v.VolumeID, 0),
		s.DeleteVolume(t.Context(), clone.VolumeID, 0, true)); err != nil {
		t.Fatal(err)
	}
	if tasks := report(t, s, ds[0]); !slices.Contains(tasks.Remove, origin[0]) {
		t.Errorf("the origin's daemon has to remove %v", tasks.Remove)
	}
}

// Only those to whom a volume belongs can use its copies, also after its deletion; and a daemon that serves it.
func TestCopiesBelongToTheirOwners(t *testing.T) {
	t.Parallel()
	s := shared.store
	alice, eve := as(t, "alice", caller.RoleClient), as(t, "eve", caller.RoleClient)
	withDisks(t, s, 2)
	v, err := s.CreateVolume(alice, onDisks(t, s))
	if err != nil {
		t.Fatal(err)
	}
	holder := daemonReq(t)
	holderCtx := as(t, "cert-"+holder.DaemonID, caller.RoleDaemon)
	if _, err := s.Register(holderCtx, holder); err != nil {
		t.Fatal(err)
	}
	d := disk(holder)
	if _, err := s.ReportDisk(eve, d); !errors.Is(err, ErrForeignDaemon) {
		t.Errorf("another's disk: %v", err)
	}
	copyID := uuid.NewString()
	d.Copies = []StoredCopy{{CopyID: copyID, VolumeID: v.VolumeID}}
	if _, err := s.ReportDisk(holderCtx, d); err != nil {
		t.Fatal(err)
	}
	ask := func(ctx context.Context, w WriterRef) error {
		_, err := s.ChangeCopies(ctx, v.VolumeID, ChangeCopiesRequest{Writer: w})
		return err
	}
	recovery := OpenLogRequest{Log: v.Log.LogID, Volume: true, Recovering: true}
	if _, err := s.OpenLog(holderCtx, recovery); !errors.Is(err, ErrForeignLog) {
		t.Errorf("a daemon without a copy opens the volume: %v", err)
	}
	a, err := s.OpenLog(alice, OpenLogRequest{Log: v.Log.LogID, Volume: true, LeaseTTL: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.ChangeCopies(alice, v.VolumeID, ChangeCopiesRequest{Writer: ref(a), Number: 1, Adopt: []string{copyID}}); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(answered(ask(eve, ref(a)), ErrForeignLog), answered(ask(eve, WriterRef{}), ErrForeignLog), answered(ask(holderCtx, ref(a)), ErrForeignLog),
		answered(ask(alice, WriterRef{}), nil), s.CloseLog(alice, ref(a))); err != nil {
		t.Error(err)
	}
	a, err = s.OpenLog(holderCtx, recovery)
	if err != nil {
		t.Fatalf("a daemon with a copy: %v", err)
	}
	_, renewed := s.Renew(holderCtx, ref(a))
	if err := errors.Join(renewed, ask(holderCtx, ref(a)), s.ReportVolume(holderCtx, v.VolumeID, ref(a), VolumeReport{Checkpoint: "c"}),
		s.ReportSnapshots(holderCtx, v.VolumeID, ref(a), listed(1, snapshot("monday")))); err != nil {
		t.Errorf("a daemon that serves the volume: %v", err)
	}
	heldClone(t, s, v, ref(a))
	if err := s.CloseLog(holderCtx, ref(a)); err != nil {
		t.Fatal(err)
	}
	if _, err := s.RetireVolume(alice, v.VolumeID, 0); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(answered(ask(eve, WriterRef{}), ErrForeignLog), answered(ask(alice, WriterRef{}), nil)); err != nil {
		t.Errorf("after its deletion: %v", err)
	}
}

// A daemon is not deleted under the copies on its disk.
func TestDeleteDaemonWithCopies(t *testing.T) {
	t.Parallel()
	s := shared.store
	ds := withDisks(t, s, 2)
	v, r := diskVolume(t, s, ds...)
	r.Incomplete = []string{v.Copies[1].CopyID}
	r.Number = changed(t, s, v, r).Number
	if d, _ := s.View().Daemon(ds[0].DaemonID); d.Disk.Volumes != 1 || !d.Disk.Offered {
		t.Errorf("its disk is shown as %+v", d.Disk)
	}
	for _, d := range ds {
		expire(t, s, schema.PrefixLive+d.DaemonID)
	}
	del := func(i int, lost bool) error { return s.DeleteDaemon(t.Context(), ds[i].DaemonID, lost, 0) }
	if err := errors.Join(answered(del(0, false), ErrDaemonBusy), answered(del(1, false), ErrDaemonBusy), answered(del(0, true), ErrLastCopies), answered(del(1, true), nil)); err != nil {
		t.Error(err)
	}
	if set := changed(t, s, v, ChangeCopiesRequest{}); set.Copies[1].State != CopyLost || set.Copies[0].State != CopyDown {
		t.Errorf("after it was lost: %+v", set.Copies)
	}
	if rec, _ := recordOf[schema.DiskRecord](t, schema.PrefixDisks+ds[1].DaemonID); rec != nil {
		t.Error("its disk is still on record")
	}
}

// While the other copy is away, too, nobody knows which one is the last.
func TestDeleteDaemonWhileTheOtherCopyIsAway(t *testing.T) {
	t.Parallel()
	s := shared.store
	ds := withDisks(t, s, 2)
	v, _ := diskVolume(t, s, ds...)
	for _, d := range ds {
		expire(t, s, schema.PrefixLive+d.DaemonID)
	}
	if err := s.DeleteDaemon(t.Context(), ds[0].DaemonID, true, 0); !errors.Is(err, ErrLastCopies) || !strings.Contains(err.Error(), "no other complete copy of volume "+v.Name) {
		t.Errorf("both are away: %v", err)
	}
	ds[1].Incarnation, ds[1].Copies = daemonOf(t, s, ds[1].DaemonID).Incarnation, []StoredCopy{{CopyID: v.Copies[1].CopyID, VolumeID: v.VolumeID}}
	report(t, s, ds[1])
	if err := s.DeleteDaemon(t.Context(), ds[0].DaemonID, true, 0); err != nil {
		t.Errorf("the other one is back: %v", err)
	}
}

// After a restore of etcd, no copy counts as complete until a gateway says so, and those that were added since the backup are found by the daemons' reports.
func TestCopiesAfterARestore(t *testing.T) {
	t.Parallel()
	s := startOwn(t, own(t, t.TempDir()), Options{})
	ds := withDisks(t, s, 3)
	v, r := diskVolume(t, s, ds[:2]...)
	setBack(t, "other", s)
	r.Writer = ref(open(t, s, v.Log.LogID, asGateway, takeover))
	id := uuid.NewString()
	for i := range ds {
		again := daemonOf(t, s, ds[i].DaemonID)
		ds[i].Incarnation = again.Incarnation
		if i == 2 {
			ds[i].Copies = []StoredCopy{{CopyID: id, VolumeID: v.VolumeID}, {CopyID: uuid.NewString(), VolumeID: uuid.NewString()}}
		}
		report(t, s, ds[i])
	}
	if err := s.CloseLog(t.Context(), r.Writer); err != nil {
		t.Fatal(err)
	}
	tenders := 0
	for _, d := range ds {
		tenders += len(report(t, s, d).Tend)
	}
	if tenders != 1 {
		t.Errorf("%d daemons serve the idle volume to find out", tenders)
	}
	r.Writer = ref(open(t, s, v.Log.LogID, asGateway))
	set := changed(t, s, v, r)
	if set.Copies[0].Complete || set.Copies[1].Complete {
		t.Errorf("complete after the restore: %+v", set.Copies)
	}
	if now, _ := s.View().Volume(v.VolumeID); now.Copies[0].Complete {
		t.Errorf("shown as complete: %+v", now.Copies)
	}
	r.Number, r.Adopt, r.Complete = set.Number, []string{id, ds[2].Copies[1].CopyID, uuid.NewString()}, []string{id}
	set = changed(t, s, v, r)
	if len(set.Copies) != 3 || set.Copies[2].CopyID != id || !set.Copies[2].Complete || set.Copies[0].Complete {
		t.Errorf("found again: %+v", set.Copies)
	}
	if set = changed(t, s, v, ChangeCopiesRequest{Writer: r.Writer}); !set.Copies[2].Complete || set.Copies[0].Complete {
		t.Errorf("later: %+v", set.Copies)
	}
}

// daemonOf registers a daemon again, as it has to after a restore of etcd.
func daemonOf(t *testing.T, s *Store, id string) RegisterRequest {
	t.Helper()
	d, _ := s.View().Daemon(id)
	r := RegisterRequest{
		DaemonID: id, PoolID: d.PoolID, Incarnation: d.Incarnation + 1, Addresses: d.Addresses, Capacity: d.CapacityBytes, Free: d.FreeBytes,
		Media: d.Media, Transports: d.Transports, Labels: d.Labels, LeaseTTL: time.Minute,
	}
	if _, err := s.Register(t.Context(), r); err != nil {
		t.Fatal(err)
	}
	return r
}

// One daemon serves an idle volume for as long as a gateway can do something for its copies.
func TestTend(t *testing.T) {
	t.Parallel()
	s := startOwn(t, own(t, t.TempDir()), Options{RecoverAfter: time.Nanosecond})
	ds := withDisks(t, s, 2)
	slices.SortFunc(ds, func(a, b ReportDiskRequest) int { return slices.Compare([]string{a.DaemonID}, []string{b.DaemonID}) })
	v, r := diskVolume(t, s, ds...)
	tended := func(what string, want ...int) {
		t.Helper()
		var by []int
		for i, d := range ds {
			if s.View().live(d.DaemonID) == nil {
				continue
			}
			if tasks := report(t, s, d); slices.Equal(tasks.Tend, []string{v.VolumeID}) {
				by = append(by, i)
			} else if len(tasks.Tend) > 0 {
				t.Errorf("%s: %v", what, tasks.Tend)
			}
		}
		if !slices.Equal(by, want) {
			t.Errorf("%s: tended by %v, want %v", what, by, want)
		}
	}
	r.Incomplete = []string{v.Copies[0].CopyID}
	r.Number = changed(t, s, v, r).Number
	tended("served")
	if err := s.CloseLog(t.Context(), r.Writer); err != nil {
		t.Fatal(err)
	}
	tended("one copy is incomplete", 1)
	a := open(t, s, v.Log.LogID, asGateway, func(r *OpenLogRequest) { r.Recovering = true })
	tended("it is being served by a daemon", 1)
	changed(t, s, v, ChangeCopiesRequest{Writer: ref(a), Number: r.Number, Complete: r.Incomplete})
	if err := s.CloseLog(t.Context(), ref(a)); err != nil {
		t.Fatal(err)
	}
	tended("both are complete")
	if err := drain(t.Context(), s, ds[0].DaemonID, true, 0); err != nil {
		t.Fatal(err)
	}
	tended("one is to be moved, and there is no place")
	withDisks(t, s, 1)
	tended("one is to be moved", 1)
	if err := drain(t.Context(), s, ds[1].DaemonID, true, 0); err != nil {
		t.Fatal(err)
	}
	tended("both are to be moved", 0)
	expire(t, s, schema.PrefixLive+ds[0].DaemonID)
	tended("one is down, the other one is to be moved", 1)
	if err := s.DeleteVolume(t.Context(), v.VolumeID, 0, false); err != nil {
		t.Fatal(err)
	}
	tended("it is being deleted")
}

// A volume that was never opened needs no gateway, unless one of its copies has to move.
func TestTendNewVolume(t *testing.T) {
	t.Parallel()
	s := startOwn(t, own(t, t.TempDir()), Options{RecoverAfter: time.Nanosecond})
	ds := withDisks(t, s, 3)
	v, err := s.CreateVolume(t.Context(), onDisks(t, s))
	if err != nil {
		t.Fatal(err)
	}
	tenders := func() (ids []string) {
		for _, d := range ds {
			if slices.Contains(report(t, s, d).Tend, v.VolumeID) {
				ids = append(ids, d.DaemonID)
			}
		}
		return ids
	}
	if ids := tenders(); len(ids) > 0 {
		t.Errorf("tended by %v", ids)
	}
	if err := drain(t.Context(), s, v.Copies[0].DaemonID, true, 0); err != nil {
		t.Fatal(err)
	}
	if ids := tenders(); !slices.Equal(ids, []string{v.Copies[1].DaemonID}) {
		t.Errorf("one copy has to move: tended by %v, want %s", ids, v.Copies[1].DaemonID)
	}
}

// Those who watch a volume see that one of its copies can't be used.
func TestCopyEvents(t *testing.T) {
	t.Parallel()
	s := shared.store
	ds := withDisks(t, s, 2)
	v, r := diskVolume(t, s, ds...)
	sub, err := s.Events(t.Context(), 0)
	if err != nil {
		t.Fatal(err)
	}
	defer sub.Close()
	ds[0].Copies = []StoredCopy{{CopyID: v.Copies[0].CopyID, VolumeID: v.VolumeID}}
	broken := ds[0]
	broken.Error = "input/output error"
	for _, change := range []struct {
		make func()
		want CopyState
	}{
		{func() { report(t, s, broken) }, CopyFailed},
		{func() { report(t, s, ds[0]) }, CopyOK},
		{func() {
			if err := drain(t.Context(), s, ds[0].DaemonID, true, 0); err != nil {
				t.Fatal(err)
			}
		}, CopyDraining},
		{func() { expire(t, s, schema.PrefixLive+ds[0].DaemonID) }, CopyDown},
	} {
		change.make()
		if ev := next(t, sub, v.VolumeID); ev.Volume == nil || ev.Volume.Copies[0].State != change.want {
			t.Errorf("%s: %+v", change.want, ev.Volume)
		}
	}
	r.Incomplete = []string{v.Copies[0].CopyID}
	changed(t, s, v, r)
	if ev := next(t, sub, v.VolumeID); ev.Volume == nil || ev.Volume.Copies[0].Complete {
		t.Errorf("incomplete: %+v", ev.Volume)
	}
}

func TestWeakCopies(t *testing.T) {
	t.Parallel()
	s := shared.store
	ds := withDisks(t, s, 2)
	v, r := diskVolume(t, s, ds...)
	weak := func() *WeakCopies {
		for _, w := range s.View().WeakCopies() {
			if w.VolumeID == v.VolumeID {
				return &w
			}
		}
		return nil
	}
	if w := weak(); w != nil {
		t.Errorf("two complete copies: %+v", w)
	}
	r.Incomplete = []string{v.Copies[0].CopyID}
	changed(t, s, v, r)
	if w := weak(); w == nil || !w.Known || w.Title != "volume "+v.Name || w.NoDisk != "" {
		t.Errorf("one complete copy: %+v", w)
	}
	expire(t, s, schema.PrefixLive+ds[1].DaemonID)
	if w := weak(); w == nil || !w.Known || w.Copies[1].AtHand() {
		t.Errorf("none at hand: %+v", w)
	}
	if n := s.View().CountDisks().Copies[CopySort{State: CopyDown, Complete: true}]; n == 0 {
		t.Error("no complete copy is counted as down")
	}
}
