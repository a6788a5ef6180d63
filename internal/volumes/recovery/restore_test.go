package recovery

import (
	"testing"

	"github.com/gravenio/graven/openapi"
)

const (
	wholeGuest = "a s 0 partners=b; b s 0 partners=a;"
	lateDisk   = "a s 0 partners=b; a t 5 partners=b; b s 0 partners=a;"
	noMoment   = "a:no-common-moment b:no-common-moment"
)

func TestRestoreTakesOneMoment(t *testing.T) {
	t.Parallel()
	const far = "a s 0 partners=b; a t 600 partners=b; b s 0 partners=a"
	const byHand = "a s 0 partners=b; a x 5 members=b backed-up=b; b s 0 partners=a; b y 6 members=a backed-up=a"
	checkPlans(t, openapi.RecoveryRestore, []planCase{
		{"a late disk", lateDisk, "", "", "a@s b@s"},
		{"without that disk", lateDisk, "", "except=b", "a@t b:excepted"},
		{"a large step", far, "", "", "a:large-step-back b:large-step-back"},
		{"with consent", far, "", "max-step=600", "a@s b@s"},
		{"beside a running disk", far, "b group=vm", "", "a:large-step-back b:present"},
		{"apart", far, "", "apart", "a@t! b@s!"},
		{"a name that was used again", "a x 0 partners=b moment=1; b x 9 partners=a moment=2", "", "", noMoment},
		{"snapshots of each disk", byHand, "", "", noMoment},
		{"these with consent", byHand, "", "max-step=1", "a@x b@y"},
		{"a deleted disk", "a s 0 partners=b; a t 5 members=; b s 0 partners=a", "", "", "a@t b@s-group"},
		{"a time before the deletion", "a s 0 partners=b; a t 5 members=; b s 0 partners=a", "", "at=1", "a@s b@s"},
		{
			"a moved disk", "a s 0 partners=b; a t 5 members=; b s 0 partners=a; b u 6 partners=c together=db;" +
				"c u 6 partners=b together=db", "", "", "a@t b@u c@u",
		},
		{"a new disk", "a s 0 members=; a t 5 partners=b; b t 5 partners=a", "", "", "a@t b@t"},
		{"a new disk without a backup", "a s 0 members=; a t 5 partners=b", "", "", "a:no-backup b:no-backup"},
		{"without that new disk", "a s 0 members=; a t 5 partners=b", "", "except=b", "a@t b:excepted"},
		{"a disk whose backups are lost", "a s 0 members=b,swap backed-up=b", "", "", "a:no-backup b:no-backup"},
		{"an exempt disk", "a s 0 partners=b; a t 5 members=b backed-up=; b s 0 partners=a", "", "", "a@t b@s-group"},
		{"a late disk is not too old", far + "; c s 0", "", "newer-than=900 max-step=600", "a@s b@s c:too-old"},
		{"an age counts from now", "a s 0", "", "at=9000 newer-than=2000", "a@s"},
		{"the time of an order", "a s 0; a t 10 snapshot-at=12", "", "at=10", "a@t"},
		{"a late snapshot", "a s 0; a t 10 snapshot-at=12", "", "at=11", "a@s"},
		{"no backup that old", "a s 9", "", "at=1", "a:too-young"},
		{"a damaged manifest", "a s 0; a unreadable 5", "", "", "a:damaged-backup"},
		{"damage", "a s 0 partners=b damaged; b s 0 partners=a", "", "", "a:damaged-backup b:damaged-backup"},
		{"damage with consent", "a s 0 damaged", "", "skip-damage", "a@s"},
	})
}

func TestRestoreOfEarlierReleases(t *testing.T) {
	t.Parallel()
	const old = " together=vm cluster=;"
	checkPlans(t, openapi.RecoveryRestore, []planCase{
		{"a group of 0.10.0", "a s 0" + old + "b s 0" + old, "", "", "a@s b@s"},
		{"its late disk", "a s 0" + old + "a t 5" + old + "b s 0" + old, "", "", noMoment},
		{"its replaced disk", "a s 0 name=v" + old + "b t 5 name=v" + old, "", "except=a", "a:excepted b@t"},
		{"a disk that has left its group", "a s 0 together=vm; a t 5 cluster=", "", "cluster=aa", "a@t"},
		{"disks by hand", "a x 0 members=b; b y 9000 members=a", "", "", noMoment},
		{"a name that was used again", "a x 0 partners=b; b x 9000 partners=a", "", "", noMoment},
		{"a script's second run", "a s 0 members=b; a s 5 members=b; b s 0 members=a", "", "", noMoment},
		{"a switch", "a demoted:1 5 partners=b; b demoted:2 6 members=a", "", "", "a@demoted:1 b@demoted:2"},
		{"half a switch", "a s 0 partners=b; a demoted:1 5 partners=b; b s 0 partners=a", "", "", "a@s b@s"},
		{
			"half of the way back", "a demoted:1 0 partners=b;" +
				"a promoted:1 2 partners=b writer=x cluster=bbbb followed=ademoted:1;" +
				"a demoted:2 9 partners=b writer=x cluster=bbbb followed=ademoted:1; b demoted:3 1 partners=a;" +
				"b promoted:3 3 partners=a writer=y cluster=bbbb followed=bdemoted:3",
			"", "", noMoment,
		},
		{"a forced promotion", "a s 0; a t 5 writer=x cluster=bbbb followed=as", "", "", "a:split"},
		{"an ended drill", "a s 0; a t 5 writer=x discarded=6; a demoted:1 6 writer=x discarded=6", "", "", "a@s"},
		{"a deleted final backup", "a s 0; a t 5 writer=x followed=gone handed-over source=a", "", "", "a@t"},
	})
}

func TestInterruptedRestore(t *testing.T) {
	t.Parallel()
	const both, a = "a s 0 partners=b; a t 600 partners=b; b s 0 partners=a; b t 600 partners=a", "a id=x series=a "
	checkPlans(t, openapi.RecoveryRestore, []planCase{
		{"one disk is there", lateDisk, a + "followed=as", "", "a:present b@s"},
		{"one has a job", lateDisk, "job restore a a@s", "", "a@s b@s"},
		{"a job of an earlier moment", both, "job restore a a@s", "", "a@s b:no-common-moment"},
		{"that job and a large step", both, "job restore a a@s", "max-step=900", "a@s b:no-common-moment"},
		{"a job of another series", wholeGuest, "job restore a c@s", "", "a:in-use b:in-use"},
		{"the site has gone on", both, a + "followed=as", "", "a:split b:split"},
		{"with the first run's time", both, a + "followed=as", "at=1", "a:present b@s"},
		{"with an earlier time", both, a + "followed=at", "at=1", "a:name-taken b:name-taken"},
		{"its backup has expired", "a t 5 partners=b; b t 5 partners=a", a + "followed=as", "", "a:split b:split"},
		{"a copy of 0.12.0", wholeGuest, "a id=x copy-of=a got=s", "", "a:present b@s"},
		{"a copy of an earlier moment", both, "a id=x copy-of=a got=s", "", "a:split b:split"},
		{"skipped damage", "a s 0", "a id=x copy-of=a got=damaged:s", "", "a:present-damaged"},
		{"--take-over comes late", "a s 0", a + "followed=as", "take-over", "a:split"},
		{
			"the restored disk has a backup", "a s 0 partners=b; a u 9 members= writer=x cluster=cccc followed=as;" +
				"b s 0 partners=a", a + "followed=as group=vm", "", "a:present b@s",
		},
	})
}

func TestRestoreInPlace(t *testing.T) {
	t.Parallel()
	const r, ab = "in-place at=30 ", "a group=vm; b group=vm"
	const twoGuests, twoOwners = "a s 0 members=; b s 0 members= owner=bob", "a group=vm; b group=vm owner=bob"
	checkPlans(t, openapi.RecoveryRestore, []planCase{
		{"a guest", lateDisk, ab, r, "a@s b@s"},
		{"a disk in use", wholeGuest, ab + " in-use", r, "a:in-use b:in-use"},
		{"half a disk", "a s 0", "a half", r, "a:unfinished"},
		{"a standby", "a s 0", "a standby", r, "a:standby"},
		{"a disk without a backup", "a s 0", ab, r, "a:no-backup b:no-backup"},
		{"an exempt disk", "a s 0", ab + " exempt", r, "a@s b:no-backup"},
		{"a disk that is being deleted", "a s 0", ab + " deleting", r, "a@s"},
		{"a disk that was added later", "a s 0 members=; b t 50 partners=a", ab, r, "a:too-young b:too-young"},
		{"disks that have joined since", "a s 0; b t 5", ab, r, noMoment},
		{
			"a disk that was taken out", "a s 0 partners=b; a t 5 members=; b s 0 partners=a", "a group=vm; b",
			r + "of=group:vm", "a@t b:not-chosen",
		},
		{
			"a retired disk", "old s 0 members=; new t 9 members=", "old; new group=vm", r + "of=group:vm",
			"new@t old:not-chosen",
		},
		{
			"a disk that has moved", wholeGuest + "c s 0", "a group=vm; b group=db; c group=db", r + "of=group:vm",
			"a:ambiguous b:ambiguous c:not-chosen",
		},
		{
			"another cluster's guest", "a s 0 members=; b s 0 members= cluster=bbbb",
			"a group=vm; b standby group=vm-bbbb", r + "of=group:vm", "a@s b:not-chosen",
		},
		{"a new owner", "a s 0", "a owner=bob", r + "of=owner:ann", "a:not-chosen"},
		{"a tenant", "a s 0", "a; b owner=bob policies=nightly", r + "caller=ann", "a@s b:not-chosen"},
		{"two tenants' groups", twoGuests, twoOwners, r + "of=group:vm", "a:ambiguous b:ambiguous"},
		{"both with consent", twoGuests, twoOwners, r + "of=group:vm several-owners", "a@s b@s"},
		{"one of them", twoGuests, twoOwners, r + "of=owner:ann", "a@s b:not-chosen"},
		{"one is deleted", twoGuests, "b group=vm owner=bob", r + "of=group:vm", "a:ambiguous b:ambiguous"},
		{
			"a guest of two owners", twoGuests, "a group=vm teams=shop; b group=vm owner=bob teams=shop",
			r + "of=owner:ann", "a:ambiguous b:not-chosen",
		},
		{
			"a team that is no party", twoGuests, "a group=vm teams=hosts; b group=vm owner=bob teams=hosts parties=",
			r + "of=owner:ann", "a@s b:not-chosen",
		},
		{"a former owner's copy", "a s 0; a t 5", "a id=x owner=bob copy-of=a got=s", r, "a@s"},
	})
}
