package recovery

import (
	"testing"

	"github.com/gravenio/graven/openapi"
)

func TestOnlyTheUserChoosesASite(t *testing.T) {
	t.Parallel()
	const other = " writer=x cluster=bbbb followed=as"
	const two, failover = "a s 0; a t 5; a u 10" + other, "a s 0 ended; a u 10 took-over" + other
	const part = "a s 0 partners=b; a u 10 partners=b" + other + "; b s 0 partners=a"
	checkPlans(t, openapi.RecoveryRestore, []planCase{
		{"a split", two, "", "", "a:split"},
		{"its first site", two, "", "cluster=aa", "a@t"},
		{"its second site", two, "", "cluster=BB", "a@u"},
		{"a new standby", two, "", "standby", "a:split"},
		{"a time before the fork", two, "", "at=1", "a@s"},
		{"a time after the fork", two, "", "at=7", "a:split"},
		{"that time at the second site", two, "", "at=7 cluster=bb", "a@s"},
		{"a failover", failover, "", "", "a@u"},
		{"a time before it", failover, "", "at=7", "a@s"},
		{"its end is not stored yet", "a s 0; a u 10 took-over" + other, "", "", "a@u"},
		{"the lost site returns", failover + "; a stale 20", "", "", "a:split"},
		{"and gives way", failover + "; a stale 20 discarded=20", "", "", "a@u"},
		{"lost writes", "a s 0 ended; a t 5 ended; a u 10 took-over" + other, "", "at=7", "a@s"},
		{"no head", "a s 0 ended", "", "", "a:split"},
		{"only one disk shows a split", part, "", "", "a:split b:split"},
		{"the site with both disks", part, "", "cluster=aa", "a@s b@s"},
		{"the site with one disk", part, "", "cluster=bb", "a:no-backup b:no-backup"},
		{"without the other disk", part, "", "cluster=bb except=b", "a@u b:excepted"},
		{"a rehearsal", "a s 0", "", "", "a@s"},
		{"a rebuilt site", "a s 0", "", "take-over", "a@s+ends"},
		{"a take-over chooses no site", two, "", "take-over", "a:split"},
		{"a take-over of one site", two, "", "take-over cluster=aa", "a@t+ends"},
		{"a site that has handed over", failover, "", "take-over cluster=aa", "a:other-cluster"},
		{"a take-over of two sites' guests", "a s 0; b s 0 cluster=bbbb", "", "take-over", "a:ambiguous b:ambiguous"},
		{"this cluster's deleted volume", "a s 0 cluster=cccc", "", "", "a@s+ends"},
		{"that beside another site", "a s 0 cluster=cccc; a u 9" + other, "", "cluster=this", "a@s"},
		{"a primary in a split", two, "a", "", "a:split"},
		{"its own past", two, "a", "in-place at=30", "a@t"},
		{"the other site's", two, "a", "in-place at=30 cluster=bb", "a@u"},
		{"a forced primary without a backup", "a s 0; a t 9", "a id=x series=a followed=as", "in-place at=30", "a@s"},
		{
			"a time at the other site", "a demoted:1 0; a t 5 writer=x followed=ademoted:1; a u 50 followed=at",
			"a followed=at", "in-place at=30", "a@t",
		},
		{
			"a disk of a timeline that was given up", "a s 0 members= ended; a t 5 partners=b ended;" +
				"a u 10 members= took-over" + other + "; b t 5 partners=a", "", "", "a@u b:closed",
		},
	})
}

func TestNames(t *testing.T) {
	t.Parallel()
	const again, two = "a s 0 name=v; b t 5 name=v", "a s 0 name=v; b t 5 name=v cluster=bbbb"
	const expired = "a s 0 name=v; b u 300 name=v first=15"
	checkPlans(t, openapi.RecoveryRestore, []planCase{
		{"deleted and made again", again, "", "", "a:namesake b@t"},
		{"a time before that", again, "", "at=1", "a@s b:namesake"},
		{"the existing volume", again, "v id=a", "", "a:present b:namesake"},
		{"expired backups", expired, "", "at=16", "a:namesake b:too-young"},
		{"a time before these", expired, "", "at=11", "a@s b:namesake"},
		{"two clusters", two, "", "", "a:ambiguous b:ambiguous"},
		{"one of them", two, "", "cluster=aa", "a@s b:other-cluster"},
		{"this cluster's", "a s 0 name=v cluster=cccc; b t 5 name=v", "", "", "a@s+ends b:namesake"},
		{"0.11.0 names no cluster", "a s 0 name=v cluster=; b t 5 name=v", "", "", "a:ambiguous b:ambiguous"},
		{"another owner has got it", again + " owner=bob", "", "of=owner:ann", "a:name-taken b:not-chosen"},
		{"another volume", "a s 0", "a id=x", "", "a:name-taken"},
		{"an unfinished deletion", "a s 0", "a deleting", "", "a:unfinished"},
		{"remains under another name", "a s 0", "deleted.a id=a", "", "a@s"},
		{"two clusters' groups", "a s 0 members=; b s 0 members= cluster=bbbb", "", "", "a:ambiguous b:ambiguous"},
		{"a guest of this cluster", "a s 0 members=", "x group=vm", "", "a:ambiguous"},
		{"another tenant's guest", "a s 0 members=", "x group=vm owner=bob", "", "a@s"},
		{
			"a replaced disk", "a s 0 partners=b; a t 5 partners=c; b s 0 name=v partners=a; c t 5 name=v partners=a",
			"", "", "a@t b:namesake c@t",
		},
		{
			"a replaced disk of a guest's only whole moment", "a s 0 partners=b; a t 5 partners=c; b s 0 name=v " +
				"partners=a; c u 6 name=v partners=a", "", "", "a:name-taken b:name-taken c:name-taken",
		},
		{
			"a replaced guest", "a s 0 partners=b; b s 0 name=v partners=a; c t 5 name=v members=", "", "",
			"a:namesake b:namesake c@t",
		},
	})
	checkPlans(t, openapi.RecoveryFollow, []planCase{
		{"two clusters", two, "", "", "a@s! b@t!"},
		{"a disk that was being deleted", "a s 0; b s 0 name=pve.deleted.b", "", "", "a@s b:closed"},
		{"this cluster's deleted volume", "a s 0 cluster=cccc", "", "", "a:closed"},
	})
}
