package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/fault"
)

func (v *fakeVolume) follow(h hook) error { return errorOf(Guest{v.site(h)}.Follow(v.Context())) }

func (v *fakeVolume) demote(h hook) error {
	return errorOf(Guest{v.site(h)}.Demote(v.Context(), false))
}

func (v *fakeVolume) promote(h hook) error { return errorOf(promote(v.Context(), v.site(h))) }

func promote(ctx context.Context, sites ...*Site) ([]*Backup, error) {
	ready, refusal := Guest(sites).CatchUp(ctx)
	made, err := ready.Promote(ctx)
	return made, cmp.Or(err, refusal)
}

func (w *world) force(volumes ...*fakeVolume) error {
	var sites []*Site
	for _, v := range volumes {
		s := v.site(nil)
		s.Target, sites = nil, append(sites, s)
	}
	return Guest(sites).Force(w.Context(), Failover{})
}

// failsOver is force with the target.
func (v *fakeVolume) failsOver(cluster string) error {
	return Guest{v.site(nil)}.Force(v.Context(), Failover{Targets: []*Target{v.target(nil)}, OfCluster: cluster})
}

func (w *world) pair() (primary, standby *fakeVolume) {
	primary = w.volume()
	return primary, primary.standby()
}

// wantOrderly wants that the second volume is a primary only instead of the first one, and with its writes.
func (w *world) wantOrderly(from, to *fakeVolume) {
	w.Helper()
	w.want(from.record.Standby || to.record.Standby, "there are two primaries")
	w.want(to.record.Standby || to.disk.equals(from.disk), "the switch has lost a write")
	w.want(from.record.Split+to.record.Split == "", "a split is reported: %s%s", from.record.Split, to.record.Split)
}

func TestSwitchesWithKills(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a, b := w.pair()
	for n := 0; n < 24 && !t.Failed(); n, a, b = n+1, b, a {
		if n%3 > 0 {
			w.must(a.write(uint64(n%7)).backupKeeping(1, nil))
			a.write(perRegion)
		}
		w.want(b.promote(nil) != nil, "a standby was promoted beside its primary")
		snapshots := len(a.snapshots)
		if a.demote((&point{n / 2}).kills) != nil {
			_ = b.promote(nil)
			w.wantOrderly(a, b)
		}
		w.must(a.demote(nil))
		w.want(len(a.snapshots) == snapshots+1, "a repeated demotion has taken another snapshot")
		w.must(b.promote(nil))
		w.wantOrderly(a, b)
	}
	w.want(a.fullImports+b.fullImports == 1, "a switch has copied the whole disk")
}

// The target does not tell a deleted primary from one that was not demoted, so the refusal has both remedies.
func TestPromotionOfADeletedDisksStandby(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	_, b := w.pair()
	hint := fault.Hint(b.promote(nil), func(error) string { return "" })
	w.want(strings.Contains(hint, "--except v1"), "got the hint %q, want a way to do without the standby", hint)
}

func TestKilledPromotion(t *testing.T) {
	t.Parallel()
	atEachRequest(t, func(w *world, p *point) {
		a, b := w.pair()
		w.must(a.write(0, perRegion).demote(nil))
		_ = b.promote(p.kills)
		w.must(b.promote(nil))
		w.stored.Delete(w.backups()[1].object() + takenSuffix) // a site of 0.11.0 ignores it
		w.want(a.promote(nil) != nil && !b.record.Standby, "the wrong site is the primary")
		w.wantOrderly(a, b)
	})
}

func TestPromotionWhileTheOtherSiteReturns(t *testing.T) {
	t.Parallel()
	atEachRequest(t, func(w *world, p *point) {
		a, b := w.pair()
		w.must(a.demote(nil))
		_ = b.promote(p.does(func() {
			if a.promote(nil) == nil {
				_ = a.write(0).demote(nil)
			}
		}))
		w.wantOrderly(a, b)
	})
}

func TestPromotionsAtOnce(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a, b := w.pair()
	w.must(a.demote(nil))
	finishB, finishA := suspend(request.putsManifest, b.promote), suspend(request.putsMarker, a.promote)
	finishB()
	finishA()
	w.wantOrderly(a, b)
}

func TestDemotionOfAStandbyWritesNothing(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	_, b := w.pair()
	w.must(b.demote(nil))
	w.want(len(w.backups()) == 1, "a standby has written a backup")
}

// backupByHand leaves a snapshot that shows no role.
func (v *fakeVolume) backupByHand() error {
	s, err := v.Take(v.Context(), "by-hand")
	return cmp.Or(err, errorOf(v.site(nil).Backup(v.Context(), s.ID.String(), nil)))
}

// The manual lets the user delete the snapshot of a promotion. An idle disk then equals the snapshot before it.
func TestDemotionOfAnIdlePrimary(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ callsOff, deletesSnapshot, deletesFinal bool }{
		{false, false, false},
		{false, true, false},
		{false, true, true},
		{true, false, false},
		{true, true, false},
		{true, true, true},
	} {
		w := newWorld(t)
		a, b := w.pair()
		w.must(a.demote(nil))
		if !c.callsOff {
			a, b = b, a
		}
		w.must(cmp.Or(a.promote(nil), a.backupByHand(), b.follow(nil)))
		if c.deletesSnapshot {
			a.snapshots = slices.DeleteFunc(a.snapshots, Snapshot.isPromotion)
		}
		if c.deletesFinal {
			w.must(w.rm(nil, w.backups()[1]))
		}
		err := cmp.Or(a.demote(nil), a.demote(nil), b.promote(nil))
		w.want(err == nil, "%+v: %v", c, err)
		w.wantOrderly(a, b)
	}
}

// The former primary may be off for its maintenance, so that it has followed nothing when `demote --all` is repeated.
func TestNoFinalBackupAfterTheHandover(t *testing.T) {
	t.Parallel()
	for _, fate := range []string{"kept", "deleted", "damaged"} {
		w := newWorld(t)
		a, b := w.pair()
		c := a.standby()
		a.record.ClusterID, b.record.ClusterID = "a", "b"
		w.must(a.write(0).demote(nil))
		w.clock = w.clock.Add(time.Minute)
		w.must(cmp.Or(b.promote(nil), b.write(1).backup(nil)))
		switch final := w.backups()[1]; fate {
		case "deleted":
			w.must(w.rm(nil, final))
		case "damaged":
			w.must(w.target(nil).put(t.Context(), final.object(), []byte("noise")))
		}
		w.must(cmp.Or(a.demote(nil), a.follow(nil), c.follow(nil)))
		newest, _ := Newest(w.backups(), "v1", nil)
		w.want(newest.volumeID == b.id, "%s: a restore gets the former primary's disk", fate)
		w.want(a.disk.equals(b.disk) && c.disk.equals(b.disk), "%s: a standby lacks the new primary's writes", fate)
		w.want(c.promote(nil) != nil, "%s: there are two primaries", fate)
	}
}

func TestSplitKeepsBothDisks(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a, b := w.pair()
	w.must(cmp.Or(a.write(0).backup(nil), b.failsOver(""), b.write(1).backup(nil), b.write(2).backup(nil)))
	w.want(b.record.Split == "", "a lost site is taken for a split")
	w.must(cmp.Or(a.write(perRegion).backup(nil), b.write().backup(nil), b.write().backup(nil)))
	w.want(a.record.Split != "" && b.record.Split != "", "a site does not report the split")
	own := a.disk.clone()
	w.must(cmp.Or(a.demote(nil), b.write().backup(nil)))
	w.must(a.follow(nil))
	w.want(a.record.Split != "" && a.disk.equals(own), "a volume's own writes were overwritten")
	w.must(cmp.Or(errorOf(Guest{a.site(nil)}.Demote(t.Context(), true)), b.write().backup(nil), a.follow(nil)))
	w.want(own.equals(w.truth[a.snapshots.last(Snapshot.isDemotion).identity()]), "no snapshot keeps the disk")
	w.want(!a.record.Discard && a.fullImports == 0, "the permission lasts, or all was copied")
	w.wantOrderly(a, b)
}

func TestRestoredEtcdForgetsAPromotion(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a, b := w.pair()
	saved := b.record
	w.must(w.force(b))
	b.disk.cells[9], b.record = 9, saved
	w.must(a.write(0).backup(nil))
	w.want(errors.Is(b.follow(nil), ErrSplit) && b.record.Split != "", "a disk with its own writes has followed")
}

func TestForceUndoesAnImport(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a, b := w.pair()
	b.marked = b.disk.clone()
	b.disk.cells[0] = 99
	w.must(w.force(b))
	w.want(b.disk.equals(a.disk), "the promoted disk has never existed")
}

func TestRefusedPromotionImportsTheWholeGroup(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a, b := w.volume(), w.volume()
	first, second := a.standby(), b.standby()
	w.must(cmp.Or(a.write(0).backup(nil), b.write(0).backup(nil)))
	_, err := promote(t.Context(), first.site(nil), second.site(nil))
	w.want(err != nil && first.disk.equals(a.disk) && second.disk.equals(b.disk), "after %v, a standby lags", err)
}

// A restored etcd, or an interrupted demotion, can leave a standby whose newest snapshot is older than its disk.
func TestForceKeepsWritesThatNoSnapshotHas(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	data, dataCopy := w.pair()
	wal, walCopy := w.pair()
	for v, standby := range map[*fakeVolume]*fakeVolume{data: dataCopy, wal: walCopy} {
		w.must(cmp.Or(errorOf(v.write(0).Take(t.Context(), "both")), v.backup(nil), standby.follow(nil)))
	}
	walCopy.disk.cells[9] = 9
	written := walCopy.disk.clone()
	w.must(w.force(dataCopy, walCopy))
	w.want(walCopy.disk.equals(written), "a volume's own writes were rolled back")
}

// Within minutes, a policy looks at the newest backup again, which is still that of the former primary.
func TestForcedPromotionKeepsItsNewestBackup(t *testing.T) {
	t.Parallel()
	for _, wasPrimary := range []bool{false, true} {
		w := newWorld(t)
		a, b := w.pair()
		if wasPrimary {
			w.must(cmp.Or(a.demote(nil), b.promote(nil)))
			a, b = b, a
		}
		w.must(cmp.Or(a.write(0).backup(nil), b.follow(nil), w.force(b)))
		followed := b.snapshots.anchor()
		w.must(errorOf(b.site(nil).Backup(t.Context(), followed.ID.String(), nil)))
		w.want(b.newest == followed.Name, "the newest backup is %q, want %q", b.newest, followed.Name)

		w.must(b.write(1).backup(nil))
		w.want(b.newest == w.newestBackup().Snapshot, "after its own backup, the newest is %q", b.newest)
	}
}

// guestPair returns the two disks of a guest, and their standbys.
func (w *world) guestPair() (primaries, standbys []*fakeVolume) {
	primaries = []*fakeVolume{w.emptyVolume(), w.emptyVolume()}
	slices.SortFunc(primaries, func(a, b *fakeVolume) int { return cmp.Compare(a.id, b.id) })
	for i, v := range primaries {
		v.name, v.record.Together = fmt.Sprint("d", i), "g"
		v.record.Partners = map[string][]string{"p": {primaries[1-i].id}}
	}
	w.must(w.backUpGuest(primaries...))
	for _, v := range primaries {
		s := v.standby()
		s.name, standbys = v.name, append(standbys, s)
	}
	return primaries, standbys
}

func (w *world) backUpGuest(disks ...*fakeVolume) (err error) {
	at := w.clock
	for _, v := range disks {
		w.clock = at
		err = cmp.Or(err, v.write(0).backup(nil))
	}
	return err
}

func TestForceFindsACommonMoment(t *testing.T) {
	t.Parallel()
	atEachRequest(t, func(w *world, p *point) {
		primaries, standbys := w.guestPair()
		before := primaries[0].disk.clone()
		w.must(w.backUpGuest(primaries...))
		_, _ = Guest{standbys[0].site(p.kills), standbys[1].site(p.kills)}.Follow(t.Context())
		w.must(w.force(standbys...))
		isNew := standbys[1].disk.equals(primaries[1].disk)
		w.want(standbys[0].disk.equals(map[bool]*disk{true: primaries[0].disk, false: before}[isNew]),
			"the disks are of different moments")
	})
}

func TestStandbysWaitForAWholeMoment(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	primaries, standbys := w.guestPair()
	w.must(w.backUpGuest(primaries...))
	whole := primaries[0].disk.clone()
	w.must(cmp.Or(w.backUpGuest(primaries[0]),
		errorOf(Guest{standbys[0].site(nil), standbys[1].site(nil)}.Follow(t.Context()))))
	w.want(standbys[0].disk.equals(whole), "a standby has a moment that its partner lacks")
}

func TestClaimOfADeadPromotionIsWithdrawn(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a, b := w.pair()
	w.must(a.demote(nil))
	hasClaimed := false
	_ = b.promote(func(r request) error {
		if hasClaimed {
			return errAway
		}
		hasClaimed = r.putsManifest()
		return nil
	})
	w.want(a.promote(nil) != nil, "a promotion has passed over a claim")
	w.must(cmp.Or(b.follow(nil), a.promote(nil)))
}

func TestStandbyKeepsADeletedBackupThatNobodyHasGivenUp(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a, b := w.pair()
	c := a.standby()
	w.must(cmp.Or(a.write(0).backup(nil), c.follow(nil), w.rm(nil, w.backups()[1]), b.failsOver(""), c.follow(nil)))
	w.want(c.disk.equals(a.disk) && c.record.Split != "", "the standby has dropped writes, or has no alarm")
	w.must(cmp.Or(c.discard(), c.follow(nil)))
	w.want(c.disk.equals(b.disk) && c.record.Split == "", "the standby does not give way")
}

// A restored etcd can take a primary for a standby.
func TestStandbyKeepsWritesOfItsOwn(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a, b := w.pair()
	own := b.write(1).disk.clone()
	w.must(a.write(0).backup(nil))
	w.want(errors.Is(b.follow(nil), ErrSplit) && b.disk.equals(own) &&
		b.record.Split != "", "its writes are overwritten")
}

func TestSwitchOfTwoGuestsJoinsThemInNoMoment(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	first, second := w.volume(), w.volume()
	first.record.Together, second.record.Together = "g", "h"
	finals, err := Guest{first.site(nil), second.site(nil)}.Demote(t.Context(), false)
	w.must(err)
	w.want(len(finals[0].Partners)+len(finals[1].Partners) == 0, "the final backups list each other")
}

func TestChoiceOfThisSiteKeepsADiscardedDisk(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a, b := w.pair()
	w.must(cmp.Or(w.force(b), b.write(0).backup(nil), a.write(1).discard()))
	own := a.disk.clone()
	w.must(a.failsOver("this"))
	w.want(a.disk.equals(own) && w.newest("v1", nil).volumeID == a.id, "the other site's disk goes on")
}
