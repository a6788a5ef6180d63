package backup

import (
	"cmp"
	"errors"
	"slices"
	"testing"

	caller "github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/timeline"
	"github.com/gravenio/graven/volume/internal/feedback"
)

func TestStandbyOnlyMovesForward(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a, b := w.pair()
	w.must(cmp.Or(a.write(0).backup(nil), a.write(1).backup(nil), b.follow(nil)))
	for left := 2; left >= 0; left-- {
		w.must(cmp.Or(w.rm(nil, w.backups()[left]), b.follow(nil)))
		w.want(b.disk.equals(a.disk), "with %d backups left, the standby has gone back", left)
	}
	w.must(cmp.Or(a.write(2).backup(nil), b.follow(nil)))
	w.want(b.disk.equals(a.disk), "the standby has stopped")
}

func TestDeletionTellsTheWritersApart(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a, drill := w.pair()
	drill.name = "drill"
	w.must(cmp.Or(w.force(drill), drill.write(0).backup(nil)))
	w.must(a.write(1).backup(nil))
	_, err := w.target(nil).ToDelete(t.Context(), Query{Volume: "drill", Snapshot: a.newest})
	w.want(errors.Is(err, ErrNoBackup), "production's backup by the drill's name: %v", err)
	doomed, err := w.target(nil).ToDelete(t.Context(), Query{Volume: "drill"})
	w.must(err)
	w.must(cmp.Or(w.rm(nil, doomed...), a.backup(nil)))
	w.want(w.wantWhole() == 2 && a.record.Split == "", "%d backups are left; %s", len(w.backups()), a.record.Split)

	drill.name = a.name
	w.must(drill.write(0).backup(nil))
	_, err = w.target(nil).ToDelete(t.Context(), Query{Volume: a.name})
	w.want(errors.Is(err, fault.ErrInvalid), "a name of two writers: %v", err)
}

func TestThirdSiteFollowsASwitch(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a, b := w.pair()
	c := a.standby()
	w.must(cmp.Or(a.write(0).demote(nil), b.promote(nil), b.write(1).backup(nil), c.follow(nil)))
	w.want(c.disk.equals(b.disk), "the third site has stayed behind")
}

func TestFurtherStandbyCatchesUpWithSwitches(t *testing.T) {
	t.Parallel()
	for _, tidies := range []bool{false, true} {
		w := newWorld(t)
		a, b := w.pair()
		c, d := a.standby(), a.standby()
		a.record.ClusterID, b.record.ClusterID = "a", "b"
		w.must(cmp.Or(a.write(0).demote(nil), b.promote(nil), b.write(1).demote(nil), c.promote(nil)))
		w.must(c.write(2).backup(nil))
		if tidies {
			w.must(w.rm(nil, slices.DeleteFunc(w.backups(), func(b *Backup) bool { return !b.Final })...))
		}
		w.must(d.follow(nil))
		w.want(d.disk.equals(c.disk), "the standby has stayed behind; without the final backups: %v", tidies)
	}
}

func TestFormerPrimaryCatchesUpWithAFailover(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a, b := w.pair()
	w.must(cmp.Or(a.write(0).demote(nil), b.promote(nil), b.write(1).backup(nil)))
	c := b.standby()
	w.must(cmp.Or(w.force(c), c.write(2).backup(nil), b.discard(), a.follow(nil)))
	w.wantOrderly(a, c)
}

func TestRestoreOfAFormerPrimary(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a, b := w.pair()
	w.must(cmp.Or(w.force(b), b.write(0).backup(nil)))
	w.want(w.newest(a.id, nil).volumeID == b.id, "the series means its first writer")

	w = newWorld(t)
	a, b = w.pair()
	a.record.ClusterID, b.name = "a", "standby"
	w.must(cmp.Or(a.demote(nil), b.promote(nil), b.write(0).backup(nil), w.rm(nil, w.backups()[1])))
	w.want(w.newest(a.name, nil).volumeID == b.id, "without the final backup, a restore misses the switch")

	w.must(cmp.Or(a.follow(nil), b.write(1).backup(nil), w.force(a), a.write(2).backup(nil)))
	for _, name := range []string{b.name, b.id} {
		got, err := Newest(w.backups(), name, nil)
		w.want(errors.Is(err, ErrSplit) == (name != b.id) && (err != nil || got.volumeID == b.id),
			"by %s, a restore has the error %v", name, err)
	}
}

func TestCallOffBesideALostSite(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a, b := w.pair()
	w.must(cmp.Or(w.force(b), b.demote(nil), b.promote(nil), b.write(0).backup(nil), b.demote(nil), b.promote(nil)))
	w.must(cmp.Or(a.write(1).backup(nil), b.demote(nil)))
	w.want(b.promote(nil) != nil, "a volume was promoted beside a site that has returned")
	w.want(w.force(b) != nil, "a failover has chosen a site")
	w.must(cmp.Or(b.failsOver("this"), b.demote(nil), b.promote(nil)))
}

func TestStandbyNeedsPresentRights(t *testing.T) {
	t.Parallel()
	for _, role := range []caller.Role{caller.RoleClient, caller.RoleAdmin} {
		w := newWorld(t)
		a := w.emptyVolume()
		a.owner = "ann"
		w.must(a.write(0).backup(nil))
		b := a.standby()
		b.owner = "site2"
		site := b.site(nil)
		site.Caller = caller.Principal{Name: b.owner, Roles: []caller.Role{role}}
		w.must(site.Join(t.Context(), w.backups()[0]))
		w.must(cmp.Or(a.demote(nil), b.promote(nil), b.write(1).demote(nil), a.promote(nil)))

		for _, c := range []struct {
			primary, standby string
			follows          bool
		}{
			{"ann", "site2", true},
			{"bob", "site2", role == caller.RoleAdmin},
			{"bob", "ann", false},
			{"bob", "bob", true},
		} {
			a.owner, b.owner = c.primary, c.standby
			w.must(a.write(2).backup(nil))
			err := b.follow(nil)
			w.want(b.disk.equals(a.disk) == c.follows && (err == nil) == c.follows, "%s, %+v: %v", role, c, err)
		}
	}
}

func TestStandbyStopsForAGroupThatItsPrimaryHasLost(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.emptyVolume()
	a.groups = []string{"team"}
	w.must(a.write(0).backup(nil))
	b := a.standby()
	a.groups = nil
	w.must(a.write(1).backup(nil))
	w.want(b.follow(nil) != nil && !b.disk.equals(a.disk), "a former group can read new data")
	b.groups = nil
	w.must(b.follow(nil))
}

// An admin's standbys have the hosts' group of clients, which their primary has never had.
func TestFurtherStandbyFollowsASwitchAndBack(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.emptyVolume()
	w.must(a.write(0).backup(nil))
	b, c := a.standby(), a.standby()
	b.groups, c.groups = []string{"gateways"}, []string{"gateways"}
	for _, roles := range [][2]*fakeVolume{{a, b}, {b, a}} {
		from, to := roles[0], roles[1]
		w.must(from.demote(nil))
		w.must(to.promote(nil))
		w.must(to.write(1).backup(nil))
		w.must(c.follow(nil))
		w.want(c.disk.equals(to.disk), "the further standby lacks the new primary's disk")
	}
}

func TestForgottenDemotion(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a, b := w.pair()
	saved := a.record
	w.must(cmp.Or(a.demote(nil), b.promote(nil), b.write(0).backup(nil), a.follow(nil), b.write(1).backup(nil)))
	a.record = saved
	w.must(a.write().backup(nil))
	w.want(a.record.Split != "" && w.newest("v1", nil) == nil, "an outdated disk has become the newest state")
	w.must(cmp.Or(a.discard(), a.follow(nil), b.write().backup(nil), a.follow(nil)))
	w.wantOrderly(a, b)
}

func TestDeletedFinalBackupIsNoSplit(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a, b := w.pair()
	w.must(cmp.Or(a.demote(nil), b.promote(nil), a.follow(nil), w.rm(nil, w.backups()[1]), b.write(0).backup(nil)))
	w.must(cmp.Or(a.failsOver(""), a.write(1).backup(nil)))
	w.want(a.record.Split == "", "a lost site is taken for a split")
}

func TestForgottenPromotion(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a, b := w.pair()
	saved := b.record
	w.must(cmp.Or(a.write(0).demote(nil), b.promote(nil), b.write(1).backup(nil)))
	b.record = saved
	w.want(b.follow(nil) != nil, "nothing says that both volumes are standbys")
	w.must(cmp.Or(b.promote(nil), b.write(2).backup(nil), a.follow(nil)))
	w.wantOrderly(a, b)
}

// A policy backs the reported snapshot up again, which fails unless it is that of the newest backup.
func TestPromotionReportsItsBackup(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a, b := w.pair()
	w.must(cmp.Or(a.demote(nil), b.promote(nil)))
	w.must(errorOf(b.site(nil).Backup(t.Context(), b.snapshots.named(b.newest).ID.String(), nil)))
}

func TestFormerOwnerRaisesNoSplit(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.emptyVolume()
	a.owner = "ann"
	w.must(a.write(0).backup(nil))
	former := a.standby()
	a.owner = "bob"
	w.must(cmp.Or(a.write(1).backup(nil), w.force(former)))
	drill := a.standby()
	for range 2 {
		w.must(cmp.Or(former.write(2).backup(nil), a.write(3).backup(nil)))
	}
	w.want(a.record.Split+former.record.Split == "", "a split is reported: %s%s", a.record.Split, former.record.Split)

	w.must(cmp.Or(w.force(drill), drill.write(2).backup(nil), former.write().backup(nil), a.write().backup(nil)))
	w.want(a.record.Split != "", "the former owner's backup hides a split")
}

func TestDisputedOwnerGetsNoData(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.emptyVolume()
	a.owner, a.groups = "ann", []string{"team"}
	w.must(a.write(0).backup(nil))
	b := a.standby()
	a.isDisputed = true
	w.must(a.write(1).backup(nil))
	ann := caller.Principal{Name: a.owner, Groups: a.groups, Roles: []caller.Role{caller.RoleClient}}
	ann.Via = caller.ViaToken
	hers, err := w.target(nil).List(t.Context(), Query{Owns: ann.Owns})
	w.want(err == nil && len(hers) == 1 && w.wantWhole() == 2, "the restored owner has %d backups: %v", len(hers), err)
	w.want(b.follow(nil) != nil && !b.disk.equals(a.disk), "the restored owner's standby has followed")

	a.isDisputed, b.isDisputed = false, true
	w.must(a.write(2).backup(nil))
	w.want(b.follow(nil) != nil && !b.disk.equals(a.disk), "a standby has followed for an unknown owner")
	b.isDisputed = false
	w.must(b.follow(nil))
}

// An adoption forgets the series that a promoted standby has continued.
func TestDeletionTellsOfTheFormerSeries(t *testing.T) {
	t.Parallel()
	for _, isAdopted := range []bool{false, true} {
		w := newWorld(t)
		a, b := w.pair()
		w.must(cmp.Or(a.demote(nil), b.promote(nil)))
		if isAdopted {
			b.record.Series, b.record.Followed = "", ""
		}
		w.must(b.write(0).backup(nil))
		removeAll := func() (left, warnings int) {
			target, q, notes := w.target(nil), Query{Volume: b.id}, &feedback.Sink{}
			found, err := target.ToDelete(t.Context(), q)
			w.must(err)
			w.must(w.rm(nil, found...))
			target.WarnOfFormerSeries(t.Context(), q, found[0], notes)
			return len(writtenBy(w.backups(), []string{b.id})), len(notes.Warnings())
		}
		left, warnings := removeAll()
		w.want((left > 0) == isAdopted && warnings == left, "%d backups are left, with %d warnings", left, warnings)
		if left > 0 {
			left, warnings = removeAll()
			w.want(left+warnings == 0, "the repetition has left %d backups, with %d warnings", left, warnings)
		}
	}
}

func TestAdoptedStandbyIsFoundByItsID(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a, b := w.pair()
	w.must(cmp.Or(a.demote(nil), b.promote(nil)))
	b.record.Series, b.record.Followed = "", ""
	w.must(b.write(0).backup(nil))
	for _, id := range []string{a.id, b.id} {
		found, err := w.target(nil).FindExactly(t.Context(), Query{Volume: id})
		w.want(err == nil && found[0].series == id, "got %v, want the backups of series %s", err, id)
	}
}

func TestFormerPrimaryLearnsTheGroupOfThePromotion(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a, b := w.pair()
	b.record.Together = "first"
	w.must(cmp.Or(a.demote(nil), b.promote(nil)))
	b.record.Together = "second"
	w.must(cmp.Or(b.write(0).backup(nil), b.write(1).backup(nil), a.follow(nil)))
	got := a.record.Primary
	w.want(got.Together == "second" && *cmp.Or(got.PromotedIn, new("")) == "first", "got %+v", got)
}

func TestFormerOwnerEndsNoTimeline(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.emptyVolume()
	a.owner = "ann"
	w.must(a.write(0).backup(nil))
	b := a.standby()
	a.owner = "bob"
	w.must(cmp.Or(a.write(1).backup(nil), w.force(b)))
	w.must(errorOf(b.write(2).site(nil).TakeOver(t.Context(), b.snapshots[len(b.snapshots)-1].ID.String())))
	heads := timeline.Of(Listed(w.backups())).Heads()
	w.want(heads.Newest(a.id) != nil, "the present owner's backups have ended")
}

func TestDiskThatHasLeftStopsNoOtherStandby(t *testing.T) {
	t.Parallel()
	for left := range 2 {
		w := newWorld(t)
		primaries, standbys := w.guestPair()
		primaries[0].record.Partners, primaries[1].record.Partners = nil, nil
		primaries[left].owner, standbys[left].owner = "bob", "ann"
		w.must(w.backUpGuest(primaries...))
		_, err := Guest{standbys[0].site(nil), standbys[1].site(nil)}.Follow(t.Context())
		w.want(err != nil &&
			standbys[1-left].disk.equals(primaries[1-left].disk), "the other standby lags, after %v", err)
	}
}
