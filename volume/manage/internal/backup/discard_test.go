package backup

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/volumes/recovery"
	"github.com/gravenio/graven/internal/volumes/timeline"
	"github.com/gravenio/graven/openapi"
)

// newest returns the backup that a restore takes, in the cluster of a volume or in a new one.
func (w *world) newest(name string, in *fakeVolume) *Backup {
	var primary *recovery.Volume
	if in != nil && !in.record.Standby {
		primary = &recovery.Volume{ID: in.id, Protection: in.record}
	}
	b, _ := Newest(w.backups(), name, primary)
	return b
}

func (w *world) wantNewest(what string, in *fakeVolume, want *disk) {
	w.Helper()
	b := w.newest("v1", in)
	if b == nil {
		w.Fatalf("%s, a restore finds a split", what)
	}
	w.want(w.truth[b.identity].equals(want), "%s, a restore takes %s of volume %s", what, b.Snapshot, b.volumeID)
}

func (v *fakeVolume) discard() error {
	return errorOf(Guest{v.write().site(nil)}.Demote(v.Context(), true))
}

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
	w.must(cmp.Or(w.force(b), errorOf(Guest{c.site(nil)}.Demote(t.Context(), true)), c.follow(nil)))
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

			w.want(w.newest("v1", nil) == nil, "after %s, a restore has chosen a site that has given way", name)
			w.wantNewest("at the survivor after "+name, b, shared)
			w.must(a.follow(nil))
			w.want(a.disk.equals(given), "after %s, the demoted volume has followed a former term", name)
			w.must(cmp.Or(b.write(6).backup(nil), a.follow(nil)))
			w.want(a.disk.equals(b.disk), "after %s, the demoted volume does not follow", name)
		}
	}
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
	w.must(cmp.Or(w.force(b), b.write(2).backup(nil), a.write(0).backup(nil)))
	a.write(1)
	toVault()
	w.want(a.record.Split != "", "a backup to a target that the other site does not use has ended the alarm")

	w.must(cmp.Or(a.discard(), a.site(nil).DiscardIn(t.Context(), vault.target(nil))))
	w.want(vault.newest("v1", nil) == nil, "the other target restores what was given up")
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
	w.must(cmp.Or(errorOf(Guest{a.site(nil)}.Demote(t.Context(), true)), c.follow(nil)))
	w.wantNewest("after the discard", nil, b.disk)
	w.want(c.disk.equals(b.disk), "a further standby has stayed with the site that has given way")

	w.must(cmp.Or(a.follow(nil), b.demote(nil), a.promote(nil), errorOf(Guest{b.site(nil)}.Demote(t.Context(), true))))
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

func discardedOf(all []*Backup) (found listing) {
	for i, b := range Listed(all) {
		if b.Discarded {
			found = append(found, all[i].run)
		}
	}
	return found
}

func (s Snapshot) isPromotion() bool {
	return !s.isImported() && strings.HasPrefix(s.Name, timeline.Promoted)
}

func (s Snapshot) isDemotion() bool {
	return !s.isImported() && strings.HasPrefix(s.Name, timeline.Demoted)
}

// A disk that only the site which has given way ever had stays a standby with the permission to discard.
func TestDiscardOfALeftoverDiskDoesNotSpread(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a, b := w.pair()
	extra := w.volume()
	w.must(extra.discard())
	w.must(cmp.Or(errorOf(Guest{a.write(0).site(nil), extra.site(nil)}.Demote(t.Context(), false)), b.promote(nil)))
	w.wantOrderly(a, b)
}

func TestFailoverChoosesNoSiteThatHasHandedOver(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a, b := w.pair()
	c := a.standby()
	a.record.ClusterID, b.record.ClusterID = "aa", "bb"
	w.must(cmp.Or(a.demote(nil), b.promote(nil), b.write(0).backup(nil)))
	w.want(c.failsOver("aa") != nil && c.record.Standby, "a former timeline has taken the place of the present one")
}
