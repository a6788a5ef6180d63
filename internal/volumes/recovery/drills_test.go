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
		"a former target is lost":   {twoGuests{failure: away}, nil, "t", blocked},
		"through a second target":   {twoGuests{backups: final}, []string{"mirror", "weekly"}, "u", blocked},
		"a second target is away":   {twoGuests{failure: away}, []string{"mirror", "weekly"}, "u", blocked},
		"a drill's site goes on":    {twoGuests{backups: history("v s 0", "v t 20").Backups}, nil, "t", blocked},
		"its site is silent":        {twoGuests{backups: history("v s 0", "v t 5").Backups}, nil, "t", free},
		"only a policy has it":      {twoGuests{backups: final}, []string{"mirror"}, "", blocked},
		"the other clock is behind": {twoGuests{backups: early}, []string{"mirror"}, "t", blocked},
	} {
		for _, name := range []string{"v", "w", "x"} {
			has := &openapi.Protection{Series: name, Together: "vm", Standby: true, Policies: c.policies}
			c.volumes = append(c.volumes, openapi.Volume{VolumeID: name + "-id", Name: name, Protection: has})
		}
		v := c.volumes[0].Protection
		v.Standby, v.Target, v.Primary = false, c.target, &openapi.FollowedPrimary{Snapshot: "s"}
		v.Backups, c.volumes[2].Protection.Together = []openapi.NewestBackup{{Snapshot: "s"}}, ""
		v.Source = &openapi.StandbySource{VolumeID: "v"}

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

// The volume v was promoted by force, or has ended its drill without following since. x is a standby.
func TestFailoverMeetsAForgottenDrill(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		has  openapi.Protection
		kept string
	}{
		"without backups": {openapi.Protection{Backups: []openapi.NewestBackup{{Snapshot: "s"}}}, "v:present"},
		"with a policy": {
			openapi.Protection{Policies: []string{"mirror"}, Backups: []openapi.NewestBackup{{Snapshot: "own"}}},
			"v:present",
		},
		"just discarded": {openapi.Protection{Standby: true, Discard: true}, "v@"},
	} {
		v, x := local("v"), local("x")
		v.Protection = c.has
		v.Protection.Primary = &openapi.FollowedPrimary{Snapshot: "s", ClusterID: "aaaa"}
		x.Snapshots = []Snapshot{{ID: imported.CopyOf(uuid.UUID{1}), Name: "s"}}
		x.Protection.Standby, x.Protection.Primary = true, v.Protection.Primary
		for cluster, want := range map[string]string{"": "v:missed-switch x@s", ThisCluster: c.kept + " x@s"} {
			r := Request{Action: openapi.RecoveryPromote, Of: "all", Force: true, OfCluster: cluster}
			if got := summary(t, r, &Facts{Volumes: []Volume{v, x}}); got != want {
				t.Errorf("%s, with the cluster %q: got %s, want %s", name, cluster, got, want)
			}
		}
	}
}

// The standby v of the series s has the guest's disk, and the volume copy was promoted from another standby.
func TestPromotedCopyFailsNoSwitch(t *testing.T) {
	t.Parallel()
	for _, policies := range [][]string{nil, {"mirror"}} {
		v, other := local("v"), local("copy")
		for _, o := range []*Volume{&v, &other} {
			o.Protection.Series, o.Protection.Backups = "s", []openapi.NewestBackup{{Snapshot: "s"}}
			o.Protection.Primary = &openapi.FollowedPrimary{Snapshot: "s", Name: "v"}
		}
		v.Protection.Standby, v.Protection.Policies, other.Protection.Policies = true, policies, policies
		f := &Facts{Volumes: []Volume{v, other}}
		f.OfForced = map[string][]Listing{"copy": {{Backups: history("s demoted:1 20").Backups}}}
		if got := summary(t, Request{Action: openapi.RecoveryPromote, Of: "all"}, f); got != "s:present s@" {
			t.Errorf("with the policies %v: got %s", policies, got)
		}
	}
}

// The volume was promoted by force in minute 10, after it had followed v.
func TestMissedWrites(t *testing.T) {
	t.Parallel()
	const own = "v own 30 writer=here forced=vs"
	for _, c := range []struct {
		backups []string
		isOlder bool // the other site has 0.11.0
		want    string
	}{
		{[]string{"v t 5", own}, false, ""},
		{[]string{"v t 20", own}, false, "warns"},
		{[]string{"v t 20 writer=copy", own}, false, ""},
		{[]string{"v demoted:1 20", own}, false, "refuses"},
		{[]string{"v demoted:1 20", own}, true, "warns"},
		{[]string{"v demoted:1 20"}, true, "refuses"},
	} {
		all := history("v s 0").backUp(c.backups...).Backups
		for i := range all {
			all[i].PromotedAt = time.Time{} // the snapshot tells
		}
		if !c.isOlder {
			all[1].FirstBackupAt = minute(0)
		}
		v := &Volume{ID: "here", Snapshots: []Snapshot{{Name: Promoted + "1", Time: minute(10)}}}
		v.Protection.Followed, v.Protection.Source = "vs", &openapi.StandbySource{VolumeID: "v"}
		why, refuses := Missed(all, v)
		if refuses != (c.want == "refuses") || (why == "") != (c.want == "") {
			t.Errorf("%+v: got %q and %t", c, why, refuses)
		}
	}
}
