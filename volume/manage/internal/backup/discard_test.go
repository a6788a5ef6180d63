package backup

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/volumes/recovery"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/internal/feedback"
	"github.com/gravenio/graven/volume/objects"
)

// newest returns the backup that a restore takes, in the cluster of a volume or in a new one.
func (w *world) newest(name string, in *fakeVolume) *Backup {
	var here recovery.Here
	if in != nil {
		here.Volume = &recovery.Volume{ID: in.id, Protection: in.record}
		for _, s := range in.snapshots {
			here.Volume.Snapshots = append(here.Volume.Snapshots, recovery.Snapshot(s))
		}
	}
	b, _, _ := Newest(w.backups(), name, here)
	return b
}

func (w *world) wantNewest(what string, in *fakeVolume, want *disk) {
	w.Helper()
	b := w.newest("v1", in)
	w.want(w.truth[b.identity].equals(want), "%s, a restore takes %s of volume %s", what, b.Snapshot, b.volumeID)
}

func (v *fakeVolume) discard() error { return errorOf(v.write().site(nil).Demote(v.Context(), true)) }

// failOver promotes a standby by force. The former primary writes on, and then gives way.
func (w *world) failOver(from, to *fakeVolume) {
	w.must(cmp.Or(w.force(to), from.write(0).backup(nil), from.write(1).discard()))
}

func TestThirdSiteGoesOverToTheSurvivor(t *testing.T) {
	t.Parallel()
	for _, isTold := range []bool{false, true} {
		w := newWorld(t)
		a, b := w.pair()
		c := a.standby()
		w.failOver(a, b)
		if isTold {
			w.must(c.discard())
		}
		w.must(c.follow(nil))
		w.want(!c.disk.equals(a.disk), "the standby has followed the discarded final backup")
		w.want(c.promote(nil) != nil, "the standby takes a discarded final backup for a handover")
		w.must(cmp.Or(b.write(2).backup(nil), c.follow(nil)))
		w.want(c.disk.equals(b.disk), "the standby has stayed with the site that has given way; told: %v", isTold)
	}
}

func TestThirdSiteWaitsForTheSurvivorsFirstBackup(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a, b := w.pair()
	c := a.standby()
	w.must(cmp.Or(w.force(b), errorOf(c.site(nil).Demote(t.Context(), true)), c.follow(nil)))
	w.must(cmp.Or(b.write(2).backup(nil), c.follow(nil)))
	w.want(c.disk.equals(b.disk), "the standby has stayed with the lost site")
}

func TestFormerTermIsNoSurvivor(t *testing.T) {
	t.Parallel()
	for name, earlier := range map[string]func(w *world, a, b *fakeVolume){
		"nothing": func(*world, *fakeVolume, *fakeVolume) {},
		"a drill": func(w *world, _, b *fakeVolume) { w.must(cmp.Or(w.force(b), b.write(3).backup(nil), b.discard())) },
		"a switch and back": func(w *world, a, b *fakeVolume) {
			w.must(cmp.Or(a.demote(nil), b.promote(nil), b.write(3).backup(nil), b.demote(nil), a.promote(nil)))
		},
	} {
		for _, tidies := range []bool{false, true} {
			w := newWorld(t)
			a, b := w.pair()
			a.record.ClusterID, b.record.ClusterID = "a", "b"
			earlier(w, a, b)
			w.must(cmp.Or(a.write(4).backup(nil), b.follow(nil)))
			finals := slices.DeleteFunc(w.backups(), func(b *Backup) bool { return !b.Final })
			if tidies && len(finals) > 0 {
				w.must(w.rm(nil, finals...))
			}
			shared := a.disk.clone()
			w.must(cmp.Or(w.force(b), a.write(5).discard()))
			given := a.disk.clone()

			w.wantNewest("after "+name, nil, shared)
			w.wantNewest("at the survivor after "+name, b, shared)
			w.must(a.follow(nil))
			w.want(a.disk.equals(given), "after %s, the demoted volume has followed a former term", name)
			w.must(cmp.Or(b.write(6).backup(nil), a.follow(nil)))
			w.want(a.disk.equals(b.disk), "after %s, the demoted volume does not follow", name)
		}
	}
}

func TestPrimaryIsRestoredWithoutADrillOfItsName(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a, b := w.pair()
	w.must(cmp.Or(w.force(b), b.write(0).backup(nil)))
	w.wantNewest("at the primary", a, a.disk)
	_, _, err := Newest(w.backups(), "v1", recovery.Here{})
	w.want(err != nil, "a new cluster gets the drill")
}

func TestDiscardedBackupsStaySoWithoutTheFinalOne(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a, b := w.pair()
	w.must(cmp.Or(w.force(b), b.write(2).backup(nil), a.write(0).backup(nil), a.discard()))
	w.must(w.rm(nil, w.backups()[len(w.backups())-1]))
	w.wantNewest("after the deletion", nil, b.disk)
}

func TestDiscardReachesAnotherTarget(t *testing.T) {
	t.Parallel()
	w, vault := newWorld(t), newWorld(t)
	a, b := w.pair()
	toVault := func() {
		s := a.site(nil)
		s.Target = vault.target(nil)
		s.Name = "vault"
		w.must(errorOf(s.Backup(t.Context(), a.snapshots[len(a.snapshots)-1].ID.String(), nil)))
	}
	toVault()
	shared := a.disk.clone()
	w.must(cmp.Or(w.force(b), b.write(2).backup(nil), a.write(0).backup(nil)))
	a.write(1)
	toVault()
	w.want(a.record.Split != "", "a backup to a target that the other site does not use has ended the alarm")

	w.must(cmp.Or(a.discard(), a.site(nil).DiscardIn(t.Context(), vault.target(nil))))
	got := vault.newest("v1", nil)
	w.want(w.truth[got.identity].equals(shared), "the other target restores %s", got.Snapshot)
}

func TestAnyBackupRepeatsAFailedRenewal(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	v := w.volume()
	s := v.write(0).site(func(r request) error {
		if r.name == keyCheck {
			return ErrDenied
		}
		return nil
	})
	s.storeID, s.Policies = "store", []openapi.Policy{{Name: "locked", Backup: s.Name, RefreshSeconds: 1}}
	w.must(errorOf(s.Backup(t.Context(), v.snapshots[len(v.snapshots)-1].ID.String(), nil)))
	got := v.record.Backups
	w.want(len(got) == 1 && got[0].RetentionError != "", "the record has %+v", got)
}

func TestDrillDoesNotGiveWayToAnotherDrill(t *testing.T) {
	t.Parallel()
	for _, isEarlier := range []bool{true, false} {
		w := newWorld(t)
		a, first := w.pair()
		second := a.standby()
		a.record.ClusterID, first.record.ClusterID, second.record.ClusterID = "a", "c", "b"
		w.must(cmp.Or(w.force(first), first.write(2).backup(nil)))
		if isEarlier {
			a.write()
		}
		w.must(w.force(second))
		if !isEarlier {
			w.must(cmp.Or(a.write(1).backup(nil), first.write(3).backup(nil)))
		}
		w.must(cmp.Or(second.discard(), second.follow(nil)))
		w.want(second.disk.equals(a.disk), "the standby has the disk of a drill; an earlier one: %v", isEarlier)
	}
}

// The first site is permanently lost, and the second gives way before the third has made a backup.
func TestSecondFailover(t *testing.T) {
	t.Parallel()
	w, vault := newWorld(t), newWorld(t)
	_, b := w.pair()
	w.must(cmp.Or(w.force(b), b.write(2).backup(nil)))
	s := b.site(nil)
	s.Target = vault.target(nil)
	w.must(errorOf(s.Backup(t.Context(), b.snapshots[len(b.snapshots)-1].ID.String(), nil)))
	shared, c := b.disk.clone(), b.standby()

	w.must(cmp.Or(w.force(c), b.discard()))
	w.want(b.site(nil).DiscardIn(t.Context(), vault.target(nil)) != nil, "the demotion does not warn")
	got := vault.newest("v1", nil)
	w.want(got != nil && w.truth[got.identity].equals(shared), "the other target has lost the second site's backups")
	w.must(cmp.Or(b.follow(nil), c.write(3).backup(nil), b.follow(nil)))
	w.want(b.disk.equals(c.disk), "the standby has stayed with the lost site")
}

func TestDiscardBeforeTheSurvivorsFirstBackup(t *testing.T) {
	t.Parallel()
	for term, isRefused := range map[time.Duration]bool{time.Hour: false, 25 * time.Hour: true} {
		w := newWorld(t)
		_, b := w.pair()
		w.must(w.force(b))
		w.clock = w.clock.Add(term)
		w.must(b.write(2).backup(nil))
		c := b.standby()
		w.must(w.force(c))

		s := b.site(nil)
		var notices string
		s.Feedback.Notify = func(n feedback.Notice) { notices += n.Text }
		_, err := s.Demote(t.Context(), true)
		w.want((err != nil) == isRefused && b.record.Standby != isRefused, "after %v: %v", term, err)
		w.want(strings.Contains(notices, "no other site has made") != isRefused, "after %v: %q", term, notices)
		if isRefused {
			w.wantNewest("after the refusal", nil, b.disk)
		}
		w.must(cmp.Or(c.write(3).backup(nil), b.discard(), b.follow(nil)))
		w.want(b.disk.equals(c.disk), "after %v, the standby does not follow the survivor", term)
	}
}

func TestDiscardedDrillRaisesNoSplit(t *testing.T) {
	t.Parallel()
	w, vault := newWorld(t), newWorld(t)
	a, b := w.pair()
	toVault := func(v *fakeVolume) {
		w.must(v.write(1).backup(nil))
		s := v.site(nil)
		s.Target = vault.target(nil)
		s.Name = "vault"
		w.must(errorOf(s.Backup(t.Context(), v.snapshots[len(v.snapshots)-1].ID.String(), nil)))
	}
	toVault(a)
	w.must(w.force(b))
	toVault(b)
	w.must(cmp.Or(b.discard(), b.site(nil).DiscardIn(t.Context(), vault.target(nil))))
	toVault(a)
	w.want(a.record.Split == "", "the only primary has the alarm: %s", a.record.Split)
}

func TestDiscardAfterAPlainDemotion(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a, b := w.pair()
	c := a.standby()
	w.must(cmp.Or(w.force(b), b.write(2).backup(nil), a.write(0).backup(nil), a.demote(nil), c.follow(nil)))
	w.must(cmp.Or(errorOf(a.site(nil).Demote(t.Context(), true)), c.follow(nil)))
	w.wantNewest("after the discard", nil, b.disk)
	w.want(c.disk.equals(b.disk), "a further standby has stayed with the site that has given way")

	w.must(cmp.Or(a.follow(nil), b.demote(nil), a.promote(nil), errorOf(b.site(nil).Demote(t.Context(), true))))
	w.want(len(discardedOf(w.backups())) == 2, "a handover counts as discarded")
}

func TestDiscardOutlastsTheSnapshotOfThePromotion(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a, b := w.pair()
	w.must(cmp.Or(w.force(b), b.write(2).backup(nil), a.write(0).backup(nil), a.discard()))
	b.snapshots = slices.DeleteFunc(b.snapshots, Snapshot.isPromotion)
	w.must(cmp.Or(b.write(2).backupKeeping(1, nil), b.write(2).backupKeeping(1, nil)))
	w.want(len(discardedOf(w.backups())) == 2, "a discarded backup counts again")
}

func TestSwitchRevivesNoDrill(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a, b := w.pair()
	c := a.standby()
	a.record.ClusterID = "a"
	w.must(cmp.Or(w.force(b), b.write(2).backup(nil), b.discard(), b.follow(nil)))
	w.must(cmp.Or(w.force(c.write()), c.discard(), a.demote(nil), b.promote(nil)))
	w.want(len(discardedOf(w.backups())) == 3, "a discarded backup counts again")
}

func TestDrillDoesNotHideAFallback(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	_, b := w.pair()
	w.must(cmp.Or(w.force(b), b.write(2).backup(nil)))
	c := b.standby()
	w.must(cmp.Or(w.force(c), c.discard(), c.follow(nil)))
	w.clock = w.clock.Add(25 * time.Hour)
	w.must(cmp.Or(b.write(2).backup(nil), w.force(c)))
	w.want(b.discard() != nil, "the series goes back to the lost site")
}

// The former site has no writes of its own after a failover, and so follows even without --discard.
func TestIdleSiteGivesWayAfterItHasFollowed(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a, b := w.pair()
	w.must(cmp.Or(w.force(b), b.write(2).backup(nil), a.demote(nil), b.write(3).backup(nil), a.follow(nil)))
	w.want(a.disk.equals(b.disk), "the former site does not follow")
	check := func() error { return CatchUp(t.Context(), []*Site{b.site(nil)}) }
	w.want(check() != nil, "a promotion has passed over the former site's final backup")
	w.must(cmp.Or(a.discard(), check(), b.write(4).backup(nil), a.follow(nil)))
	w.want(a.disk.equals(b.disk), "the former site does not follow after it has given way")
	w.wantNewest("after it has given way", nil, b.disk)
}

func TestIdleSiteGivesWayWithoutAFinalBackup(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a, b := w.pair()
	w.must(cmp.Or(w.force(b), b.write(2).backup(nil), errorOf(a.site(nil).take(t.Context(), "idle"))))
	w.must(cmp.Or(a.backup(nil), b.write(3).backup(nil)))
	w.want(b.record.Split != "", "the split has raised no alarm")
	w.want(a.demote(refusing("put", "", objects.ErrDenied)) != nil, "the demotion has written its final backup")
	w.must(cmp.Or(a.follow(nil), a.discard(), b.write(4).backup(nil)))
	w.want(b.record.Split == "", "the alarm has stayed: %s", b.record.Split)
}
