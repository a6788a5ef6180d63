package recovery

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/gravenio/graven/openapi"
)

func TestCheckNamesTheMember(t *testing.T) {
	t.Parallel()
	const restore, promote = openapi.RecoveryRestore, openapi.RecoveryPromote
	for member, r := range map[string]Request{
		"target":     {Action: restore},
		"at":         {Action: restore, Target: "t", InPlace: true},
		"take_over":  {Action: restore, Target: "t", TakeOver: true, Standby: true},
		"of_cluster": {Action: promote, OfCluster: "aaaa"},
		"end":        {Action: promote, End: true},
		"force":      {Action: openapi.RecoveryDrill, Force: true},
	} {
		r.Of = "all"
		if got, ok := errors.AsType[*RequestError](Check(&r)); !ok || got.Member != member {
			t.Errorf("%+v: got %v, want a refusal of %s", r, got, member)
		}
	}
}

// forcedSite is a cluster whose volume v was promoted by force. The standby w belongs to its guest.
type forcedSite struct {
	backups []openapi.Backup
	failure error
}

func (forcedSite) Identify(context.Context, *Facts) error                        { return nil }
func (forcedSite) UnfinishedJobs(context.Context) ([]openapi.Job, error)         { return nil, nil }
func (forcedSite) Policies(context.Context) ([]openapi.Policy, error)            { return nil, nil }
func (forcedSite) Snapshots(context.Context, string) ([]openapi.Snapshot, error) { return nil, nil }

func (c forcedSite) Backups(context.Context, string, string) (openapi.BackupList, error) {
	return openapi.BackupList{Items: c.backups}, c.failure
}

func (forcedSite) Volumes(context.Context) ([]openapi.Volume, error) {
	forced := openapi.Protection{Series: "v", Together: "vm", Followed: "x", Target: "t"}
	return []openapi.Volume{
		{VolumeID: "here", Name: "v", Protection: &forced},
		{VolumeID: "w", Name: "w", Protection: &openapi.Protection{Together: "vm", Standby: true}},
	}, nil
}

func TestPlannedPromotionReadsTheSeriesOfAForcedOne(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		forcedSite
		want string
	}{
		"the former site has ended": {forcedSite{backups: history("v s 0 ended").Backups}, "present switches"},
		"it has gone on":            {forcedSite{backups: history("v s 0 ended", "v t 9").Backups}, "split split"},
		"the target is away":        {forcedSite{failure: errors.New("no route")}, "split split"},
	} {
		plan, err := PlanFrom(t.Context(), c.forcedSite, &Request{Action: openapi.RecoveryPromote, Of: "all"}, night(2))
		if err != nil {
			t.Fatal(err)
		}
		if got := plan.Items[0].Reason + " " + plan.Items[1].Reason; got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestMistypedNamesAreRefused(t *testing.T) {
	t.Parallel()
	f := &history("a s 0", "b s 0 cluster=aabb").Facts
	for _, r := range []Request{{Except: []string{"typo"}}, {OfCluster: "aa"}, {OfCluster: "dd"}} {
		r.Action, r.Of, r.Target = openapi.RecoveryRestore, "all", "offsite"
		if _, err := Plan(&r, f); !errors.As(err, new(*RequestError)) {
			t.Errorf("%+v: got %v, want a refusal", r, err)
		}
	}
}

func TestUnfinishedFirstBackupFails(t *testing.T) {
	t.Parallel()
	s := history("a s 0")
	s.Unfinished = history("b s 0").Backups
	plan, err := Plan(&Request{Action: openapi.RecoveryRestore, Target: "offsite", Of: "all"}, &s.Facts)
	if err != nil || len(plan.Items) != 2 || plan.Items[1].State != openapi.VerdictFailed {
		t.Errorf("got %+v and %v, want b to fail", plan, err)
	}
}

func TestAdviceFitsTheUnfinishedImport(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		id, rollbackTo string
		inPlace        bool
		want           string
	}{
		{"a", "unfinished-import", true, "rollback a@unfinished-import`"},
		{"a", "monday", true, "rollback a@monday`"}, // an increment
		{"a", "", true, "repeat the command that was cut off"},
		{"x", "", false, "remove that"},                         // the remains of a restore
		{"x", "unfinished-import", false, "rename that volume"}, // it has data of its own
	} {
		half := &openapi.UnfinishedImport{RollbackTo: c.rollbackTo}
		s := history("a s 0").has(VolumeOf(&openapi.Volume{VolumeID: c.id, Name: "a", UnfinishedImport: half}))
		r := Request{Action: openapi.RecoveryRestore, Target: "t", Of: "all", InPlace: c.inPlace, At: night(2)}
		plan, err := Plan(&r, &s.Facts)
		if err != nil {
			t.Fatal(err)
		}
		if v := plan.Items[0]; v.State != openapi.VerdictFailed || !strings.Contains(v.Detail, c.want) {
			t.Errorf("%+v: it is %s: %s", c, v.State, v.Detail)
		}
	}
}

// The job's lock would refuse the disk, after the other disks had become standbys.
func TestDemotionLeavesAGuestWithALostGatewayAlone(t *testing.T) {
	t.Parallel()
	cases := map[string]*openapi.LostGateway{"a@switches b@switches": nil, "a:in-use b:in-use": {Host: "h1"}}
	for want, lost := range cases {
		v := openapi.Volume{Hosts: []openapi.VolumeHost{{Host: "h1"}}, LostGateway: lost}
		f := &Facts{Volumes: []Volume{grouped("a", false), grouped("b", false)}}
		f.Volumes[1].GuestHost = VolumeOf(&v).GuestHost
		for i := range f.Volumes {
			f.Volumes[i].Protection.Backups = []openapi.NewestBackup{{Target: "offsite"}}
		}
		if got := summary(t, Request{Action: openapi.RecoveryDemote, Of: "all", Target: "offsite"}, f); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
