package recovery

import (
	"testing"

	"github.com/gravenio/graven/openapi"
)

// These lines are the standbys of one guest, without their snapshots.
const standbyA, standbyB = "a standby group=vm partners=b ", "; b standby group=vm partners=a "

func TestForcedPromotion(t *testing.T) {
	t.Parallel()
	const a, b = standbyA, standbyB
	const n1, n9 = "auto:nightly:20270101T020000Z", "auto:nightly:20270109T020000Z"
	const far = a + "got=" + n1 + "," + n9 + b + "got=" + n1
	const promoted = "a group=vm partners=b got=s took-over followed=as policies=nightly"
	const old = " standby group=vm unrecorded got="
	checkPlans(t, openapi.RecoveryPromote, []planCase{
		{"a whole moment", "", a + "got=s,t" + b + "got=s,t", "force", "a@t b@t"},
		{"an interrupted import", "", a + "got=s,t moment=2" + b + "got=s moment=1", "force", "a@s b@s"},
		{"an unreported import", "", a + "got=s,t recorded=s" + b + "got=s", "force", "a@s b@s"},
		{"a spare name", "", a + "got=s,t" + b + "got=s:0123abcd", "force", "a@s b@s:0123abcd"},
		{"no common snapshot", "", a + "got=t" + b + "got=s", "force", noMoment},
		{"apart", "", a + "got=t" + b + "got=s", "force apart", "a@t! b@s!"},
		{"one name at two sites", "", a + "got=s" + b + "got=s site=bbbb", "force", noMoment},
		{"one name of two moments", "", a + "got=s moment=1" + b + "got=s moment=2", "force", noMoment},
		{"a large step", "", far, "force", "a:large-step-back b:large-step-back"},
		{"a name", "", a + "got=s,t" + b + "got=s; c standby", "force volumes=a", "a@s b@s c:not-chosen"},
		{"an exception", "", a + "got=s,t" + b + "got=s", "force except=b", "a@t b:excepted"},
		{"a deleted disk", "", "a standby group=vm got=s,t" + b + "got=s", "force", "a@t b@s"},
		{"a disk without a standby", "", a + "got=s backed-up=b", "force", "a@s b:no-standby"},
		{"a switch of 0.12.0", "", a + "got=demoted:1" + b + "got=demoted:2", "force", "a@demoted:1 b@demoted:2"},
		{"half of it", "", a + "got=s,demoted:1" + b + "got=s", "force", "a@s b@s"},
		{
			"a failback", "", a + "own=demoted:1 got=s moment=2" + b + "own=demoted:1 moment=1", "force",
			"a@demoted:1 b@demoted:1",
		},
		{"a failback of 0.12.0", "", a + "own=demoted:1 got=s" + b + "own=demoted:2", "force", noMoment},
		{"standbys of 0.11.0", "", "a" + old + "s,t; b" + old + "s,t", "force", "a@t b@t"},
		{"their late disk", "", "a" + old + "s,t; b" + old + "s", "force", noMoment},
		{"a written disk", "", a + "got=s,t" + b + "got=s written", "force", "a@newest b@newest"},
		{"a split", "", a + "got=s split=yes" + b + "got=s", "force", "a:split b:split"},
		{"a chosen site", "", a + "got=s split=yes" + b + "got=s", "force cluster=bb", "a@newest b@newest"},
		{"discarded writes", "", "a standby got=s discard", "force", "a:split"},
		{"a user's update", "", a + "got=s" + b + "got=s; job follow a", "force", "a@s b@s"},
		{
			"a local disk in their group", "", a + "got=s" + b + "got=s; c group=vm backups=offsite", "force volumes=a",
			"a@s b@s c:not-chosen",
		},
		{"half a promotion", "", promoted + b + "got=s", "force", "a:present b@s"},
		{
			"a disk that has gone on since", "", promoted + b + "got=s,t", "force",
			"a:present b:no-common-moment",
		},
		{
			"a repetition with its exception", "", "a group=vm partners=b got=s took-over backups=offsite",
			"force except=b", "a:present",
		},
	})
}

func TestPromotion(t *testing.T) {
	t.Parallel()
	const guest = standbyA + "got=s" + standbyB + "got=s"
	const forced = "a got=s followed=as policies=nightly backups=offsite "
	const tenants = "a standby group=vm got=s; b standby group=vm got=s owner=bob"
	checkPlans(t, openapi.RecoveryPromote, []planCase{
		{"a guest", "", guest + "; plain", "", "a@switches b@switches plain:no-backup"},
		{"a user's job", "", guest + "; job follow a", "", "a:in-use b:in-use"},
		{"a primary in a split", "", forced + "split=yes", "force", "a:split"},
		{"it takes over", "", forced + "split=yes", "force cluster=this", "a@takes-over"},
		{
			"beside a standby, without force", "", forced + "split=yes; c standby got=s", "cluster=this",
			"a@takes-over c:not-chosen",
		},
		{"it has taken over", "", forced + "took-over", "force cluster=this", "a:present"},
		{"nothing looks for a rival", "", "a got=s followed=as", "force", "a:split"},
		{"a second standby", "", "a standby got=s; x standby series=a there=a got=s", "", "a:namesake a@switches"},
		{"a name of another disk", "", "a standby got=s; b standby there=a got=t", "", "a:name-taken b:name-taken"},
		{"without that disk", "", "a standby got=s; b standby there=a got=t", "except=a", "a:excepted b@switches"},
		{"two tenants' groups", "", tenants, "of=group:vm", "a:ambiguous b:ambiguous"},
		{"a tenant's own", "", tenants, "of=group:vm caller=ann", "a@switches b:not-chosen"},
		{"a tenant's part of a guest", "", guest + " owner=bob", "caller=ann", "a:ambiguous b:ambiguous"},
		{"the primary's group", "", "a standby group=vm-aaaa was=vm got=s", "of=group:vm", "a@switches"},
		{
			"two sites' groups", "", "a standby group=vm got=s; b standby group=vm-bbbb was=vm got=s", "of=group:vm",
			"a@switches b:not-chosen",
		},
	})
}

func TestDemotion(t *testing.T) {
	t.Parallel()
	const has = " backups=offsite policies=nightly"
	const guest = "a group=vm" + has + "; b group=vm" + has
	checkPlans(t, openapi.RecoveryDemote, []planCase{
		{"a name takes its guest", "", guest + "; c" + has, "volumes=a", "a@switches b@switches c:not-chosen"},
		{"a disk in use", "", guest + " in-use; c" + has, "", "a:in-use b:in-use c@switches"},
		{"a disk without a backup", "", guest + "; c group=vm", "", "a:no-backup b:no-backup c:no-backup"},
		{"two targets", "", guest + ",weekly", "", "a:no-target b:no-target"},
		{"one of them", "", guest + ",weekly", "target=offsite", "a@switches b@switches"},
		{"a target of no policy", "", "a" + has, "target=usb", "a@switches!"},
		{"a discard at a rebuilt site", "", "c got=s took-over" + has, "discard", "c:no-split"},
		{"a discard", "", guest + " split=yes; c" + has, "discard", "a@switches b@switches c:no-split"},
		{"two tenants' groups", "", guest + " owner=bob", "of=group:vm", "a:ambiguous b:ambiguous"},
		{
			"a guest through a third disk", "", guest + " teams=shop; c group=vm owner=bob teams=shop" + has,
			"volumes=a", "a@switches b@switches c@switches",
		},
	})
}

func TestDrill(t *testing.T) {
	t.Parallel()
	const guest, clone = standbyA + "got=s,t" + standbyB + "got=s", "; a-drill clone-of=a"
	checkPlans(t, openapi.RecoveryDrill, []planCase{
		{"a guest", "", guest + "; c", "", "a@s b@s c:no-backup"},
		{"a primary", "", "c", "volumes=c", "c:standby"},
		{"an earlier drill", "", guest + clone, "volumes=a", "a-drill:not-chosen a:name-taken b:name-taken"},
		{"a name is taken", "", guest + "; a-drill", "volumes=a", "a-drill:not-chosen a:name-taken b:name-taken"},
		{"the end", "", guest + clone, "end", "a-drill:not-chosen a@closed b:not-chosen"},
		{"a clone in use", "", guest + clone + " in-use", "end", "a-drill:not-chosen a:in-use b:not-chosen"},
		{"no clone of the standby", "", "a standby; a-drill", "end", "a-drill:not-chosen a:not-chosen"},
	})
}
