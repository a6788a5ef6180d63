package recovery

import (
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
		"a later backup": {[]string{"a s 0 name=v", "a t 5 name=v"}, "s", Request{}, "a:namesake x:other-moment"},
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
	for replacedAt, want := range map[time.Time]string{minute(22): "?a@s!", minute(21).Add(-time.Second): "?a@t!"} {
		s := history("a s 0 name=v cluster=cccc", "a t 5 name=v cluster=cccc")
		v := s.restored("s")
		v.Snapshots = append(v.Snapshots, Snapshot{Name: BeforeRestore + "1", Time: replacedAt})
		if got := advised(t, r, &s.Facts); got != want {
			t.Errorf("after a restore in place at %v: got %s, want %s", replacedAt, got, want)
		}
	}

	s := history("a s 0 name=v cluster=cccc", "a t 5 name=v cluster=cccc", "x u 30 name=v cluster=cccc")
	s.restored("s").Snapshots = nil
	s.Backups[2].Origin = s.Backups[0].Identity
	if got, want := advised(t, r, &s.Facts), "?a@s! x:namesake"; got != want {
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
		minute(1): "a@s x:other-cluster", minute(11): "a@u x:other-cluster", {}: "?a:other-cluster x@own",
		minute(16): "a:other-cluster x:too-young", // the copy had data of its own then, whose backups have expired
	} {
		s := history("a s 0 name=v", "a t 5 name=v", "a u 10 name=v", "x own 21 name=v cluster=cccc origin=at")
		s.Backups[3].FirstBackupAt = minute(15)
		r := Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t", At: at}
		if got := advised(t, r, &s.Facts); got != want {
			t.Errorf("at %v: got %s, want %s", at, got, want)
		}
	}
}

// The cluster cccc has had x under the name v, and then y, which was restored from an older backup of a lost site.
func TestVolumeThatACopyHasReplacedIsGivenUp(t *testing.T) {
	t.Parallel()
	for _, replaced := range []string{"x t 5 origin=at", "x own 11 origin=at", "x own 11"} {
		for cluster, want := range map[string]string{
			"cccc": "?a:other-cluster x:namesake y@s!", "dddd": "a:ambiguous x:other-cluster y:ambiguous",
		} {
			const here = " name=v cluster=cccc"
			s := history("a s 0 name=v", "a t 5 name=v", replaced+here, "y s 0 origin=as"+here)
			x, y := &s.Backups[2], &s.Backups[3]
			x.Identity, x.FirstBackupAt = "a"+x.Snapshot, minute(10)
			y.Identity, y.FirstBackupAt = y.Origin, minute(20)
			s.ClusterID = cluster
			r := Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t"}
			if got := advised(t, r, &s.Facts); got != want {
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
func TestCopyGetsItsOriginsLaterBackupOnlyByChoice(t *testing.T) {
	t.Parallel()
	s := history("a s 0 name=v", "a t 25 name=v")
	s.restored("s")
	for at, want := range map[time.Time]string{minute(21): "a@s", minute(26): "?a@t!"} {
		r := Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t", InPlace: true, At: at}
		if got := advised(t, r, &s.Facts); got != want {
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
