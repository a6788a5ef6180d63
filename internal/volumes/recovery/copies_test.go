package recovery

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/volumes/imported"
	"github.com/gravenio/graven/openapi"
)

func minute(n time.Duration) time.Time { return night(1).Add(n * time.Minute) }

// restored adds the volume x, which was restored as v from the first backup in minute 20.
func (s *script) restored(snapshot string) *Volume {
	origin := Snapshot{ID: imported.CopyOf(uuid.New()), Name: snapshot, Time: minute(20)}
	s.Backups[0].Identity = identityOf(origin)
	s.has(Volume{ID: "x", Name: "v", CreatedAt: origin.Time, Snapshots: []Snapshot{origin}})
	return &s.Volumes[len(s.Volumes)-1]
}

func TestFirstBackupOfARestoredVolumeChangesNoVerdict(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		lines    []string
		snapshot string
		request  Request
		want     string
	}{
		"an earlier time": {
			[]string{"a t 5 name=v"}, "t", Request{At: minute(1)}, "a:namesake x:other-moment",
		},
		"skipped damage": {[]string{"a s 0 name=v"}, SalvagedName("s"), Request{}, "a:namesake x:present damaged"},
		"a later backup": {[]string{"a s 0 name=v", "a t 5 name=v"}, "s", Request{}, "a:namesake x:present!"},
		"a lost disk":    {[]string{"a s 0 name=v partners=b"}, "s", Request{}, "a:namesake b:no-backup x:present"},
		"the same with its remedy": {
			[]string{"a s 0 name=v partners=b"}, "s", Request{Except: []string{"b"}}, "a:namesake b:excepted x:present",
		},
	} {
		s := history(c.lines...).backUp("x u 21 name=v cluster=cccc")
		s.restored(c.snapshot)
		c.request.Action, c.request.Of, c.request.Target = openapi.RecoveryRestore, "all", "t"
		got := summary(t, c.request, &s.Facts)
		if plan, _ := Plan(&c.request, &s.Facts); plan.Items[len(plan.Items)-1].State == openapi.VerdictDamaged {
			got += " damaged"
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

// The user has given the backup t up, and restores to minute 21.
func TestRepeatedRestoreInPlaceTakesNothingThatWasGivenUp(t *testing.T) {
	t.Parallel()
	r := Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t", InPlace: true, At: minute(21)}
	for replacedAt, want := range map[time.Time]string{minute(22): "a@s!", minute(21).Add(-time.Second): "a@t!"} {
		s := history("a s 0 name=v cluster=cccc", "a t 5 name=v cluster=cccc")
		v := s.restored("s")
		v.Snapshots = append(v.Snapshots, Snapshot{Name: BeforeRestore + "1", Time: replacedAt})
		if got := summary(t, r, &s.Facts); got != want {
			t.Errorf("after a restore in place at %v: got %s, want %s", replacedAt, got, want)
		}
	}

	s := history("a s 0 name=v cluster=cccc", "a t 5 name=v cluster=cccc", "x u 30 name=v cluster=cccc")
	s.restored("s").Snapshots = nil
	s.Backups[2].Origin = s.Backups[0].Identity
	if got, want := summary(t, r, &s.Facts), "a@s! x:namesake"; got != want {
		t.Errorf("without the restored snapshot: got %s, want %s", got, want)
	}
}

func TestRestOfAGuestAfterItsRestoredBackupHasExpired(t *testing.T) {
	t.Parallel()
	for _, hasBackup := range []bool{false, true} {
		s := history("a t 5 name=v partners=b", "b t 5 partners=a")
		origin := Snapshot{ID: imported.CopyOf(uuid.New()), Name: "s"}
		s.has(Volume{ID: "x", Name: "v", Protection: openapi.Protection{Together: "vm"}, Snapshots: []Snapshot{origin}})
		if hasBackup {
			s.backUp("x u 6 name=v members= cluster=cccc origin=as").Volumes[0].Snapshots = nil
		}
		for _, cluster := range []string{"", "aaaa"} {
			r := Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t", OfCluster: cluster}
			if got := summary(t, r, &s.Facts); !strings.Contains(got, "b:other-moment") {
				t.Errorf("with a backup %v, of %q: got %s, want the other disk refused", hasBackup, cluster, got)
			}
		}
	}
}

func TestRebuiltGuestNeedsNoFormerBackups(t *testing.T) {
	t.Parallel()
	s := history("a s 0 name=v partners=b", "x u 21 name=v cluster=cccc partners=y", "y u 21 cluster=cccc partners=x")
	s.restored("s").Protection.Together = "vm"
	s.has(grouped("y", false))
	got := summary(t, Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t"}, &s.Facts)
	if want := "a:namesake x:present y:present"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestDiskFromATemplateHasLostNoOrigin(t *testing.T) {
	t.Parallel()
	s := history("template s 0 cluster=cccc", "a t 5 name=v partners=b", "b t 5 partners=a",
		"x u 21 name=v members= cluster=cccc")
	s.restored("s").Protection.Together = "vm"
	got := summary(t, Request{Action: openapi.RecoveryRestore, Of: "group:vm", Target: "t"}, &s.Facts)
	if want := "a:other-cluster b:other-cluster template:not-chosen x:present"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// A first run has restored only v, and the user has removed it to choose an earlier time.
func TestRemovedCopyTearsNoGuest(t *testing.T) {
	t.Parallel()
	s := history("a s 0 name=v partners=b", "b s 0 partners=a", "a t 5 name=v partners=b",
		"x u 21 name=v members= cluster=cccc origin=at")
	slices.SortStableFunc(s.Backups, func(a, b openapi.Backup) int { return strings.Compare(a.Series, b.Series) })
	r := Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t"}
	if got, want := summary(t, r, &s.Facts), "a:namesake b:ambiguous x:ambiguous"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	r.Except = []string{"x"}
	if got, want := summary(t, r, &s.Facts), "a@s b@s x:excepted"; got != want {
		t.Errorf("with the remedy: got %s, want %s", got, want)
	}
}

// A first attempt has restored the backup t of a lost site, and the user has deleted that volume.
func TestDeletedCopyHidesNoBackupOfItsOrigin(t *testing.T) {
	t.Parallel()
	for at, want := range map[time.Time]string{
		minute(1): "a@s x:other-cluster", minute(11): "a@u x:other-cluster", {}: "a:other-cluster x@own!",
		minute(16): "a:other-cluster x:too-young", // the copy had data of its own then, whose backups have expired
	} {
		s := history("a s 0 name=v", "a t 5 name=v", "a u 10 name=v", "x own 21 name=v cluster=cccc origin=at")
		s.Backups[3].FirstBackupAt = minute(15)
		r := Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t", At: at}
		if got := summary(t, r, &s.Facts); got != want {
			t.Errorf("at %v: got %s, want %s", at, got, want)
		}
	}
}

// The cluster cccc has had x under the name v, and then y, which was restored from an older backup of a lost site.
func TestVolumeThatACopyHasReplacedIsGivenUp(t *testing.T) {
	t.Parallel()
	for _, replaced := range []string{"x t 5 origin=at", "x own 11 origin=at", "x own 11"} {
		for cluster, want := range map[string]string{
			"cccc": "a:other-cluster x:namesake y@s!!", "dddd": "a:ambiguous x:other-cluster y:ambiguous",
		} {
			const here = " name=v cluster=cccc"
			s := history("a s 0 name=v", "a t 5 name=v", replaced+here, "y s 0 origin=as"+here)
			x, y := &s.Backups[2], &s.Backups[3]
			x.Identity, x.FirstBackupAt = "a"+x.Snapshot, minute(10)
			y.Identity, y.FirstBackupAt = y.Origin, minute(20)
			s.ClusterID = cluster
			r := Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t"}
			if got := summary(t, r, &s.Facts); got != want {
				t.Errorf("after %q, in cluster %s: got %s, want %s", replaced, cluster, got, want)
			}
		}
	}
}

// A rebuilt site has renamed the disk b, and has then deleted the guest.
func TestRenamedCopyStandsForItsOrigin(t *testing.T) {
	t.Parallel()
	s := history("a s 0 name=v partners=b", "b s 0 partners=a", "x u 21 name=v partners=y cluster=cccc origin=as",
		"y u 21 partners=x cluster=cccc origin=bs")
	got := summary(t, Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t"}, &s.Facts)
	if want := "a:namesake b:namesake x@u y@u"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// The volume x has had the name since minute 15, and its backups from before minute 300 have expired.
func TestExpiredBackupsGiveANameToNoOtherVolume(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		ofA, want string
		at, first time.Time
		inPlace   bool
	}{
		{ofA: "cccc", at: minute(16), first: minute(15), want: "a:namesake x:too-young"},
		{ofA: "cccc", at: minute(11), first: minute(15), want: "a@t x:namesake"},
		{ofA: "cccc", at: minute(200), want: "a@t! x:namesake"}, // an older release does not tell
		{ofA: "aaaa", inPlace: true, at: minute(16), first: minute(15), want: "a:namesake x:too-young"},
		{ofA: "aaaa", inPlace: true, at: minute(11), first: minute(15), want: "a@t x:namesake"},
	} {
		s := history("a s 0 name=v cluster="+c.ofA, "a t 5 name=v cluster="+c.ofA, "x u 300 name=v cluster=cccc")
		s.Backups[2].FirstBackupAt = c.first
		if c.inPlace {
			s.has(Volume{ID: "x", Name: "v", CreatedAt: minute(14)}).Backups[2].Origin = "as"
		}
		r := Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t", At: c.at, InPlace: c.inPlace}
		if got := summary(t, r, &s.Facts); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

// The origin in another cluster has gone on since the copy was made.
func TestCopyIsWarnedOfItsOriginsLaterBackup(t *testing.T) {
	t.Parallel()
	s := history("a s 0 name=v", "a t 25 name=v")
	s.restored("s")
	for at, want := range map[time.Time]string{minute(21): "a@s", minute(26): "a@t!"} {
		r := Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t", InPlace: true, At: at}
		if got := summary(t, r, &s.Facts); got != want {
			t.Errorf("at %v: got %s, want %s", at, got, want)
		}
	}
}

// The copy was put back a minute ago, from a backup that is older than --newer-than.
func TestCopyThatWasJustPutBackIsNotTooOld(t *testing.T) {
	t.Parallel()
	s := history("a s 0 name=v", "a t 50 name=v", "x s 0 name=v origin=as")
	s.Now, s.Backups[2].Identity, s.Backups[2].FirstBackupAt = minute(60), "as", minute(59)
	r := Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t", NewerThanSeconds: 1800}
	if got, want := summary(t, r, &s.Facts), "a:namesake x@s!"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// The volume x has begun under another name, while a still had the name v.
func TestLaterNameBlocksNoEarlierTime(t *testing.T) {
	t.Parallel()
	s := history("a s 50 name=v", "a t 200 name=v", "x u 300 name=v")
	s.Backups[2].FirstBackupAt = minute(60)
	r := Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t", At: minute(100)}
	if got, want := summary(t, r, &s.Facts), "a@s x:namesake"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// The volume v was promoted by force in minute 10, and the standby w belongs to its guest.
func TestPlannedPromotionMeetsAForcedOne(t *testing.T) {
	t.Parallel()
	const final, blocked = "v demoted:1 ", "v:missed-switch w:group-blocked"
	for _, c := range []struct {
		record, want string
		backups      []string
	}{
		{"s", blocked, []string{final + "20"}},
		{Demoted + "own", blocked, []string{final + "20"}},
		{"s", blocked, []string{final + "20", "v demoted:2 30 writer=copy discarded"}},
		{"s", "v:present w@", []string{final + "20 discarded"}},
		{"s", "v:present w@", []string{final + "5"}}, // the user has done without that backup
		{"tidied", blocked, []string{final + "20"}},
		{"tidied", "v:present w@", []string{final + "5", "v own 10 writer=here forced=gone"}},
	} {
		s := history("v s 0").backUp(c.backups...)
		v, w := grouped("v", false), grouped("w", false)
		v.ID, v.Snapshots = "here", []Snapshot{{Name: Promoted + "1", Time: minute(10)}}
		v.Protection.Series, v.Protection.Target, w.Protection.Standby = "v", "t", true
		v.Protection.Primary = &openapi.FollowedPrimary{Snapshot: c.record}
		if c.record == "tidied" { // neither the promotion's snapshot nor the followed backup is left
			v.Snapshots, v.Protection.Followed = nil, "gone"
		}
		v.Protection.Backups = []openapi.NewestBackup{{Snapshot: "s"}}
		f := &Facts{Volumes: []Volume{v, w}, OfForced: map[string][]Listing{v.ID: {{Backups: s.Backups}}}}
		if got := summary(t, Request{Action: openapi.RecoveryPromote, Of: "all"}, f); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

// twoGuests is a cluster whose volume v was promoted by force. The standby w belongs to its guest, and x to none.
type twoGuests struct {
	Source
	volumes []openapi.Volume
	backups []openapi.Backup
	failure error
	asked   []string
}

func (*twoGuests) Identify(context.Context, *Facts) error                { return nil }
func (*twoGuests) UnfinishedJobs(context.Context) ([]openapi.Job, error) { return nil, nil }
func (c *twoGuests) Volumes(context.Context) ([]openapi.Volume, error)   { return c.volumes, nil }

func (*twoGuests) Policies(context.Context) ([]openapi.Policy, error) {
	return []openapi.Policy{{Name: "mirror", Backup: "t"}, {Name: "weekly", Backup: "u"}}, nil
}

func (*twoGuests) Snapshots(context.Context, string) ([]openapi.Snapshot, error) {
	return []openapi.Snapshot{{SnapshotID: uuid.NewString(), Name: Promoted + "1", CreatedAt: minute(10)}}, nil
}

func (c *twoGuests) Backups(ctx context.Context, target, series string) (openapi.BackupList, error) {
	if _, isLimited := ctx.Deadline(); isLimited {
		c.asked = append(c.asked, target+"/"+series)
	}
	if target != "t" {
		return openapi.BackupList{}, nil
	}
	return openapi.BackupList{Items: c.backups}, c.failure
}

func TestPlannedPromotionReadsTheSeriesOfAForcedOne(t *testing.T) {
	t.Parallel()
	const blocked, free = "missed-switch group-blocked switches", "present switches switches"
	away, final := errors.New("no route"), history("v s 0", "v demoted:1 20").Backups
	early := history("v s 0", "v own 11 writer=v-id", "v demoted:1 12").Backups
	early[2].TakenAt = minute(5)
	for name, c := range map[string]struct {
		twoGuests
		policies     []string
		target, want string
	}{
		"no switch":                 {twoGuests{}, []string{"mirror"}, "t", free},
		"the target is away":        {twoGuests{failure: away}, []string{"mirror"}, "t", blocked},
		"a former target is lost":   {twoGuests{failure: away}, nil, "t", free},
		"through a second target":   {twoGuests{backups: final}, []string{"mirror", "weekly"}, "u", blocked},
		"a second target is away":   {twoGuests{failure: away}, []string{"mirror", "weekly"}, "u", free},
		"only a policy has it":      {twoGuests{backups: final}, []string{"mirror"}, "", blocked},
		"the other clock is behind": {twoGuests{backups: early}, []string{"mirror"}, "t", blocked},
	} {
		for _, name := range []string{"v", "w", "x"} {
			has := &openapi.Protection{Series: name, Together: "vm", Standby: true, Policies: c.policies}
			c.volumes = append(c.volumes, openapi.Volume{VolumeID: name + "-id", Name: name, Protection: has})
		}
		v := c.volumes[0].Protection
		v.Standby, v.Target, v.Primary = false, c.target, &openapi.FollowedPrimary{Snapshot: "s"}
		v.Backups, c.volumes[2].Protection.Together = []openapi.NewestBackup{{Snapshot: "own"}}, ""

		r := &Request{Action: openapi.RecoveryPromote, Of: "all"}
		plan, err := PlanFrom(t.Context(), &c.twoGuests, r, minute(30))
		if err != nil {
			t.Fatal(err)
		}
		got := plan.Items[0].Reason + " " + plan.Items[1].Reason + " " + plan.Items[2].Reason
		said := plan.Items[0].Detail + strings.Join(plan.Items[0].Warnings, "")
		if got != c.want || strings.Contains(said, "no route") != (c.failure != nil) {
			t.Errorf("%s: got %s (%s), want %s", name, got, said, c.want)
		}
		if !slices.Contains(c.asked, "t/v") {
			t.Errorf("%s: the plan has listed %v with a time limit, want only the series", name, c.asked)
		}
	}
}

func TestHandoverOfAnOlderReleaseIsNotForced(t *testing.T) {
	t.Parallel()
	final := Snapshot{ID: imported.CopyOf(uuid.UUID{1}), Name: Demoted + "1"}
	for _, c := range []struct {
		primary   *openapi.FollowedPrimary
		snapshots []Snapshot
		want      bool
	}{
		{&openapi.FollowedPrimary{Snapshot: final.Name, Name: "v"}, nil, false},
		{&openapi.FollowedPrimary{Snapshot: final.Name}, nil, true}, // its own demotion
		{nil, []Snapshot{final}, false},
		{nil, []Snapshot{{ID: final.ID, Name: "s"}}, true},
	} {
		v := Volume{Protection: openapi.Protection{Followed: identityOf(final), Primary: c.primary}}
		if v.Snapshots = c.snapshots; v.WasForced() != c.want {
			t.Errorf("%+v: got %t", c, !c.want)
		}
	}
}

// The volume v was promoted by force in minute 10, and has no policy. The standby x has followed until a minute.
func TestFailoverMeetsAForgottenDrill(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		until      time.Duration
		site, want string
	}{{20, "aaaa", "v:missed-switch x@s"}, {5, "aaaa", "v:present! x@s"}, {20, "bbbb", "v:present! x@s"}} {
		v, x := local("v"), local("x")
		v.Snapshots = []Snapshot{{Name: Promoted + "1", Time: minute(10)}}
		v.Protection.Primary = &openapi.FollowedPrimary{Snapshot: "s", ClusterID: "aaaa"}
		v.Protection.Backups = []openapi.NewestBackup{{Snapshot: "s"}}
		x.Snapshots = []Snapshot{{ID: imported.CopyOf(uuid.UUID{1}), Name: "s"}}
		x.Protection.Standby, x.Protection.Primary = true, &openapi.FollowedPrimary{Snapshot: "s", ClusterID: c.site}
		x.Protection.Backups = []openapi.NewestBackup{{Snapshot: "s", TakenAt: new(minute(c.until))}}
		r := Request{Action: openapi.RecoveryPromote, Of: "all", Force: true}
		if got := summary(t, r, &Facts{Volumes: []Volume{v, x}}); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
