package backup

import (
	"cmp"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/volumes/timeline"
	"github.com/gravenio/graven/openapi"
)

// siteIn returns the volume with a second target.
func (v *fakeVolume) siteIn(vault *world) *Site {
	s := v.site(nil)
	s.Target = vault.target(nil)
	s.Name, s.now = "vault", func() time.Time { return v.clock }
	return s
}

func (v *fakeVolume) backupTo(vault *world) error {
	return errorOf(v.siteIn(vault).Backup(v.Context(), v.snapshots[len(v.snapshots)-1].ID.String(), nil))
}

func withPolicies(s *Site, targets ...string) *Site {
	for _, name := range targets {
		s.Policies = append(s.Policies, openapi.Policy{Name: name, Backup: name})
	}
	return s
}

func TestNoPromotionThroughAnotherTarget(t *testing.T) {
	t.Parallel()
	for _, hasFollowed := range []bool{false, true} {
		w, vault := newWorld(t), newWorld(t)
		a, b := w.pair()
		w.must(cmp.Or(a.backupTo(vault), a.demote(nil), b.promote(nil), b.write(0).backup(nil)))
		if hasFollowed {
			w.must(a.follow(nil))
		}
		_, err := promote(t.Context(), a.siteIn(vault))
		w.want(err != nil && a.record.Standby, "there are two primaries; after a follow: %v", hasFollowed)
	}
}

func TestRepeatedDemotionKeepsItsTarget(t *testing.T) {
	t.Parallel()
	for _, hasFollowed := range []bool{false, true} {
		for _, discards := range []bool{false, true} {
			w, vault := newWorld(t), newWorld(t)
			a, b := w.pair()
			w.must(cmp.Or(a.backupTo(vault), a.demote(nil), b.promote(nil), b.write(0).backup(nil)))
			if hasFollowed {
				w.must(a.follow(nil))
			}
			_, err := Guest{a.siteIn(vault)}.Demote(t.Context(), discards)
			w.want((err == nil) == (hasFollowed || discards), "followed %v, discards %v: got %v", hasFollowed, discards,
				err)
			w.want(discards || a.record.Target == "t", "the target of switches is %s, want t", a.record.Target)
			_, err = promote(t.Context(), a.siteIn(vault))
			w.want(err != nil && a.record.Standby, "followed %v, discards %v: two primaries", hasFollowed, discards)
		}
	}
}

func TestNoPromotionAfterThePrimarysBackupsAreDeleted(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a, b := w.pair()
	w.must(cmp.Or(a.demote(nil), b.promote(nil), b.write(0).backup(nil), a.follow(nil)))
	w.must(w.rm(nil, writtenBy(w.backups(), []string{b.id})...))
	w.want(a.promote(nil) != nil && a.record.Standby, "there are two primaries")
}

// The former primary may be off for its maintenance, so that no standby has seen a backup of the new primary.
func TestNoPromotionAfterADeletionThatNoStandbyHasSeen(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		first, second int // of the former primary and two standbys
		deletesFinal  bool
	}{{1, 0, false}, {1, 2, false}, {0, 1, false}, {1, 0, true}} {
		w := newWorld(t)
		a, b := w.pair()
		sites := []*fakeVolume{a, b, a.standby()}
		first, second := sites[c.first], sites[c.second]
		w.must(a.write(0).demote(nil))
		kept := len(w.backups())
		if c.deletesFinal {
			kept--
		}
		w.must(cmp.Or(first.promote(nil), first.write(1).backup(nil)))
		for _, doomed := range w.backups()[kept:] {
			w.must(w.rm(nil, doomed))
		}
		w.want(second.promote(nil) != nil && second.record.Standby, "%+v: there are two primaries", c)
		w.must(cmp.Or(first.demote(nil), second.promote(nil)))
		w.wantOrderly(first, second)
	}
}

func TestNoPromotionByTheFinalBackupOfAnEarlierSwitch(t *testing.T) {
	t.Parallel()
	w, vault := newWorld(t), newWorld(t)
	a, b := w.pair()
	w.must(errorOf(Guest{a.write(0).siteIn(vault)}.Demote(t.Context(), false)))
	w.must(errorOf(promote(t.Context(), b.siteIn(vault))))
	w.must(cmp.Or(b.write(0).demote(nil), a.promote(nil)))
	_, err := promote(t.Context(), b.siteIn(vault))
	w.want(err != nil && b.record.Standby, "there are two primaries")
}

func TestDrillEndsInTheTargetOfItsDemotion(t *testing.T) {
	t.Parallel()
	w, vault := newWorld(t), newWorld(t)
	a, b := w.pair()
	other := a.standby()
	w.must(cmp.Or(a.backupTo(vault), w.force(b.write()), w.force(other), a.write(0).backup(nil)))
	w.must(cmp.Or(other.write(1).backupTo(vault), b.discard()))
	w.must(errorOf(Guest{withPolicies(b.siteIn(vault), "t", "vault")}.Follow(t.Context())))
	w.want(!b.disk.equals(other.disk), "the standby has followed another drill")
	w.must(b.follow(nil))
	w.want(b.disk.equals(a.disk), "the standby has not returned to the primary")
}

func TestDiscardIsFollowedInTheOnlyTargetOfThePolicies(t *testing.T) {
	t.Parallel()
	w, vault := newWorld(t), newWorld(t)
	a, b := w.pair()
	w.must(cmp.Or(w.force(b), b.write(1).discard(), a.write(0).backupTo(vault)))
	w.must(errorOf(Guest{withPolicies(b.siteIn(vault), "vault")}.Follow(t.Context())))
	w.want(b.disk.equals(a.disk), "the standby waits for a target that it does not follow")
}

func TestFurtherStandbyLeavesALostSite(t *testing.T) {
	t.Parallel()
	for _, state := range []string{"level", "behind", "ahead"} {
		w := newWorld(t)
		a, b := w.pair()
		c := a.standby()
		w.must(cmp.Or(a.write(0).backup(nil), b.follow(nil)))
		if state != "behind" {
			w.must(c.follow(nil))
		}
		if state == "ahead" { // as of a target that lags
			w.must(w.rm(nil, w.backups()[1]))
		}
		w.must(cmp.Or(w.force(b), c.follow(nil)))
		w.want(c.disk.equals(a.disk), "a standby that is %s lacks the lost site's last disk", state)
		w.must(cmp.Or(b.write(2).backup(nil), c.follow(nil)))
		w.want(c.disk.equals(b.disk), "a standby that is %s has stayed with the lost site", state)
	}
}

func TestSplitEndsWithItsTarget(t *testing.T) {
	t.Parallel()
	w, vault := newWorld(t), newWorld(t)
	a, b := w.pair()
	backUp := func(targets ...string) {
		s := withPolicies(a.write(1).siteIn(vault), targets...)
		w.must(errorOf(s.Backup(t.Context(), a.snapshots[len(a.snapshots)-1].ID.String(), nil)))
	}
	w.must(cmp.Or(w.force(b), b.write(2).backup(nil), a.write(0).backup(nil)))
	backUp("t", "vault")
	w.want(a.record.Split != "", "the alarm has ended while its target is in use")
	backUp("vault")
	w.want(a.record.Split == "", "the alarm stays for a former target: %s", a.record.Split)
	w.must(b.write(2).backupTo(vault))
	backUp("vault")
	w.want(a.record.Split != "", "the new target raises no alarm")
}

func TestFailoverEndsItsPrimaryInEachTarget(t *testing.T) {
	t.Parallel()
	for _, isAhead := range []bool{false, true} {
		w, vault := newWorld(t), newWorld(t)
		a, b := w.pair()
		w.must(cmp.Or(a.backupTo(vault), a.write(0).backup(nil)))
		if isAhead {
			w.must(a.write(1).backupTo(vault))
		}
		w.must(cmp.Or(b.failsOver(""), b.write(2).backupTo(vault)))
		w.want((b.record.Split != "") == isAhead, "the other target is ahead: %v; the split: %q", isAhead,
			b.record.Split)
	}
}

// Retention deletes a fork sooner or later, and a second target may never have had it.
func TestPastGoesOnWithoutTheFork(t *testing.T) {
	t.Parallel()
	w, vault := newWorld(t), newWorld(t)
	a, b := w.pair()
	w.must(cmp.Or(a.backupTo(vault), a.write(0).backup(nil), b.failsOver(""), b.write(1).backupTo(vault)))
	w.must(cmp.Or(w.rm(nil, w.backups()[1]), a.write(2).backup(nil), b.write(3).backup(nil)))
	for _, in := range []*world{w, vault} {
		series := timeline.Of(Listed(in.backups()))
		past := series.Past(series.Newest(b.id))
		w.want(past[0] == series[0] && past[1].VolumeID == b.id, "the past lacks the first backup, or has a stale one")
	}
}
