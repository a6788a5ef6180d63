package store

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/volumes/jobkind"
	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/store/internal/protection"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/mutate"
)

// nights is a cluster in which the test is the leader's clock, the gateways and the agent.
type nights struct {
	t       *testing.T
	s       *Store
	now     time.Time
	writers map[string]WriterRef // by volume ID
	reports int64
	stalled string          // the kind of the jobs that are left waiting
	failing string          // the kind of the jobs that fail
	slow    map[string]bool // the IDs of the volumes whose backups are left waiting
	hasLost bool            // the target "lost" still takes backups
	done    map[string]int
	backups map[string]int // by the snapshot's name
}

func newNights(t *testing.T, policies ...PolicySettings) *nights {
	t.Helper()
	return newNightsWith(t, nil, policies...)
}

// newNightsWith has an agent that takes some kinds of jobs.
func newNightsWith(t *testing.T, kinds []string, policies ...PolicySettings) *nights {
	t.Helper()
	n := &nights{t: t, s: jobStore(t), writers: map[string]WriterRef{}, done: map[string]int{}}
	n.backups = map[string]int{}
	n.now = time.Now().UTC().Truncate(schedule.Day).Add(36 * time.Hour)
	for _, p := range policies {
		check(t, n.s.SetPolicy(t.Context(), p))
	}
	d := daemon(t, n.s, func(r *RegisterRequest) { r.LeaseTTL = MaxLeaseTTL })
	agent := ClaimJobRequest{DaemonID: d.DaemonID, Stores: []string{"/"}, Targets: []string{"offsite"}, Kinds: kinds}
	wantClaim(t, n.s, "an agent", agent, nil)
	return n
}

func nightly(name, target string) PolicySettings {
	return PolicySettings{Name: name, EverySeconds: 86400, At: "02:00", KeepDaily: 2, Backup: target}
}

func protect(ctx context.Context, s *Store, v *Volume, policies ...string) error {
	return s.SetProtection(ctx, v.Name, ProtectionChange{Policies: &policies})
}

// volume returns a served volume that has a user's snapshot.
func (n *nights) volume(policies ...string) *Volume {
	v, w := withSnapshot(n.t, n.s)
	n.writers[v.VolumeID] = w
	check(n.t, protect(n.t.Context(), n.s, v, policies...))
	return v
}

// pass lets days go by, and then has a new leader work until nothing is left to do.
func (n *nights) pass(days int) {
	n.t.Helper()
	n.now = n.now.AddDate(0, 0, days)
	n.work(n.s.protection.NewScheduler())
}

// work does the jobs of a leader until it wants no more.
func (n *nights) work(leader *protection.Scheduler) {
	n.t.Helper()
	for worked := true; worked && !n.t.Failed(); {
		check(n.t, leader.Round(n.t.Context(), n.now), leader.Round(n.t.Context(), n.now))
		all, _ := n.s.View().Jobs("", MaxJobs, JobFilter{Unfinished: true})
		all = slices.DeleteFunc(all, func(j Job) bool {
			return j.Kind == n.stalled || (j.Kind == "backup" && n.slow[j.Volumes[0].VolumeID])
		})
		for _, j := range all {
			n.do(&j)
		}
		worked = len(all) > 0
	}
}

func (n *nights) do(j *Job) {
	claim, ctx := ownJob(n.t, n.s, j)
	end := JobReport{ClaimID: claim, State: JobDone}
	for _, v := range j.Volumes {
		all, _ := n.s.View().Snapshots(v.VolumeID)
		switch _, at := schedule.ParseSnapshot(v.Snapshot); j.Kind {
		case n.failing:
			end.State, end.Detail = JobFailed, "the bucket is full"
		case "snapshot":
			n.report(v.VolumeID, append(all, snapshot(v.Snapshot)))
		case "delete_snapshot":
			n.report(v.VolumeID, slices.DeleteFunc(all, func(s Snapshot) bool { return s.SnapshotID == v.SnapshotID }))
		case "backup":
			target := "offsite"
			if strings.Contains(string(j.Request), `"target":"lost"`) {
				target = "lost"
			}
			if target == "lost" && !n.hasLost {
				end.State, end.Detail = JobFailed, "the target does not answer"
				break
			}
			n.backups[v.Snapshot]++
			newest := &TargetState{SnapshotID: v.SnapshotID, Snapshot: v.Snapshot, TakenAt: at}
			check(n.t, n.s.ReportProtection(ctx, v.VolumeID, ProtectionReport{Target: target, Newest: newest}))
		}
	}
	n.done[j.Kind]++
	check(n.t, posted(n.s.ReportJob(n.t.Context(), j.JobID, end)))
}

func (n *nights) report(volumeID string, all []Snapshot) {
	n.reports++
	check(n.t, n.s.ReportSnapshots(n.t.Context(), volumeID, n.writers[volumeID], listed(1+n.reports, all...)))
}

// has compares a volume's snapshots: a user's by name, and a policy's by the policy and the age in days.
func (n *nights) has(v *Volume, want string) {
	n.t.Helper()
	var names []string
	all, _ := n.s.View().Snapshots(v.VolumeID)
	for _, s := range all {
		if policy, at := schedule.ParseSnapshot(s.Name); policy != "" {
			s.Name = fmt.Sprint(policy, int(n.now.Sub(at)/schedule.Day))
		}
		names = append(names, s.Name)
	}
	check(n.t, equal("snapshots", strings.Join(names, " "), want))
}

// alarms expects one problem whose text ends so, or for "" none.
func (n *nights) alarms(kind, end string) {
	n.t.Helper()
	all := n.s.View().ProtectionProblems(n.now)
	if len(all) != min(1, len(kind)) || kind != "" && (all[0].Kind != kind || !strings.HasSuffix(all[0].Detail, end)) {
		n.t.Errorf("the problems are %+v; want %q that ends with %q", all, kind, end)
	}
}

func TestPolicyKeepsExactlyItsSnapshots(t *testing.T) {
	t.Parallel()
	n := newNights(t, nightly("a", ""), nightly("b", ""))
	v := n.volume("b")
	n.pass(0)
	check(t, protect(t.Context(), n.s, v, "a"))
	for range 4 {
		n.pass(1)
		n.pass(0)
	}
	n.has(v, "monday b4 a1 a0")
	n.pass(365) // an outage, or a wrong clock
	n.has(v, "monday b369 a365 a0")
	n.pass(-364)
	n.has(v, "monday b5 a1 a-364 a0")
	n.alarms("", "")

	check(t, equal("snapshot jobs", n.done["snapshot"], 7),
		equal("journal entries", entriesOf(t, n.s, JournalVolumeSnapshotCreated, v.Log.LogID), 1))
	await.Until(t, "one job of each kind, only in the volume's list", func() bool {
		all, _ := n.s.View().Jobs("", MaxJobs, JobFilter{})
		own, _ := n.s.View().Jobs("", MaxJobs, JobFilter{Volume: v.Name})
		return len(all) == 0 && len(own) == 2
	})
}

// Each day has another leader. The policies' times are skipped or repeated when the clocks change.
func TestAYearOfPolicies(t *testing.T) {
	if testing.Short() {
		t.Skip("it runs 2,000 jobs")
	}
	t.Parallel()
	for zone, at := range map[string]string{
		"Europe/Berlin": "02:30", "America/New_York": "01:00", "America/Santiago": "00:00",
	} {
		p := nightly("a", "")
		p.Zone, p.At = zone, at
		n := newNights(t, p)
		v := n.volume("a")
		n.pass(0)
		for day := 1; day < 366 && !t.Failed(); day++ {
			_, err := n.s.Renew(t.Context(), n.writers[v.VolumeID])
			check(t, err)
			n.pass(1)
			n.has(v, "monday a1 a0")
			n.alarms("", "")
		}
		check(t, equal("snapshots in "+zone, n.done["snapshot"], 366))
	}
}

func TestPolicyKeepsTheSnapshotsOfBackups(t *testing.T) {
	t.Parallel()
	n := newNights(t, nightly("a", "offsite"))
	v := n.volume("a")
	n.pass(0)
	n.stalled = "backup"
	for range 5 {
		n.pass(1)
	}
	n.has(v, "monday a5 a4 a1 a0")
	n.alarms("policy-late", "(backup) has not ended")
	finish(t, n.s, makeJob(t, n.s, jobReq("check", v))) // the backup is in the way of no other job

	n.stalled, n.failing = "", "backup"
	n.pass(0)
	check(t, equal("backups, with a pause after the failure", n.done["backup"], 3))
	n.alarms("policy-late", "the bucket is full")
	n.failing = ""
	n.pass(0)
	n.has(v, "monday a1 a0")
	n.alarms("", "")
}

func TestPoliciesShareATarget(t *testing.T) {
	t.Parallel()
	n := newNights(t, nightly("a", "offsite"), nightly("b", "offsite"))
	n.volume("a", "b")
	n.failing = "backup"
	n.pass(0)
	n.failing, n.done["backup"] = "", 0
	n.pass(0)
	check(t, equal("backups", n.done["backup"], 2))
}

func TestPolicyTakesAGroupAtOneMoment(t *testing.T) {
	t.Parallel()
	n := newNights(t, nightly("a", ""))
	all := []*Volume{n.volume("a"), n.volume("a"), n.volume()}
	foreign := makeVolume(t, n.s)
	check(t, n.s.SetLogOwner(t.Context(), foreign.Log.LogID, Ownership{Owner: "bob"}, 0),
		protect(t.Context(), n.s, foreign, "a"))
	for _, v := range append(all, foreign) {
		check(t, n.s.SetProtection(t.Context(), v.Name, ProtectionChange{Together: new("vm1")}))
	}
	n.stalled = "snapshot"
	n.pass(0)
	taken := map[string]int{}
	waiting, _ := n.s.View().Jobs("", MaxJobs, JobFilter{})
	for _, j := range waiting {
		taken[j.Creator] += len(j.Volumes)
	}
	check(t, equal("jobs", len(waiting), 2), equal("volumes by creator", fmt.Sprint(taken), "map[bob:1 graven:2]"))
}

func TestPolicyOfOneDiskBacksUpItsGuest(t *testing.T) {
	t.Parallel()
	n := newNights(t, nightly("a", "offsite"), nightly("local", ""))
	system, swap, scratch := n.volume("a"), n.volume("local"), n.volume()
	data, w := withSnapshot(t, n.s)
	n.writers[data.VolumeID] = w
	for _, v := range []*Volume{system, data, swap, scratch} {
		check(t, n.s.SetProtection(t.Context(), v.Name, ProtectionChange{Together: new("vm1")}))
	}
	for range 4 {
		n.pass(1)
	}
	n.has(system, "monday a1 a0")
	n.has(data, "monday a1 a0")
	n.has(swap, "monday local1 local0")
	n.has(scratch, "monday")
	n.alarms("", "")
	partners, guest := n.s.View().Partners(data.VolumeID)
	check(t, equal("backups", n.done["backup"], 8), equal("other disks", len(guest), 1),
		equal("partners", fmt.Sprint(partners["a"]), "["+system.VolumeID+"]"))
}

func TestMemberThatGetsNoMoreBackupsIsNotAwaited(t *testing.T) {
	t.Parallel()
	n := newNights(t, nightly("a", "offsite"), nightly("local", ""), nightly("far", "vault"))
	sys, swap := n.volume("a"), n.volume("a")
	for _, v := range []*Volume{sys, swap} {
		check(t, n.s.SetProtection(t.Context(), v.Name, ProtectionChange{Together: new("vm1")}))
	}
	n.pass(0)
	awaited := func() int {
		_, byTarget := n.s.View().Members(sys.VolumeID)
		return len(byTarget["offsite"])
	}
	check(t, equal("members with one policy", awaited(), 1), protect(t.Context(), n.s, swap, "far"))
	check(t, equal("members with another target", awaited(), 1), protect(t.Context(), n.s, swap, "local"))
	check(t, equal("members without backups", awaited(), 0), protect(t.Context(), n.s, sys, "local"))
	check(t, equal("members that the user backs up", awaited(), 1))
}

func TestPolicyTakesNoGroupOfWhichADiskHasJustGoneBack(t *testing.T) {
	t.Parallel()
	n := newNights(t, nightly("a", ""))
	back, other := idleWithSnapshot(t, n.s), n.volume("a")
	finish(t, n.s, makeJob(t, n.s, jobReq("rollback", back)))
	for _, v := range []*Volume{back, other} {
		change := ProtectionChange{Together: new("vm1"), Policies: &[]string{"a"}}
		check(t, n.s.SetProtection(t.Context(), v.Name, change))
	}
	n.volume("a")
	n.stalled = "snapshot"
	n.pass(0)
	waiting, _ := n.s.View().Jobs("", MaxJobs, JobFilter{Unfinished: true})
	check(t, equal("snapshots, with that of the volume without a group", len(waiting), 1))
}

// Two hosts have each created a disk of one guest. A tenant copies their group of clients and their group's name.
func TestPolicyJoinsTheGroupsOfOneParty(t *testing.T) {
	t.Parallel()
	n := newNights(t, nightly("a", ""))
	for name, groups := range map[string][]string{"vm-h1": {"gateways"}, "vm-h2": {"gateways"}, "eve": nil} {
		v := makeVolume(t, n.s)
		check(t, n.s.SetLogOwner(t.Context(), v.Log.LogID, Ownership{Owner: name, Groups: []string{"gateways"}}, 0),
			protect(t.Context(), n.s, v, "a"),
			n.s.SetProtection(as(t, name, "client", groups...), v.Name, ProtectionChange{Together: new("pve-100")}))
	}
	n.stalled = "snapshot"
	n.pass(0)
	taken := map[string]int{}
	waiting, _ := n.s.View().Jobs("", MaxJobs, JobFilter{})
	for _, j := range waiting {
		taken[j.Creator] = len(j.Volumes)
	}
	check(t, equal("volumes by creator", fmt.Sprint(taken), "map[eve:1 graven:2]"))
}

func TestPolicyWaitsAfterARestore(t *testing.T) {
	t.Parallel()
	n := newNights(t, nightly("a", ""))
	v := n.volume("a")
	setBack(t, "1", n.s)
	n.pass(2)
	n.has(v, "monday")
	n.alarms("policy-late", "`graven volume reconcile`")

	other := n.volume("a")
	for range 3 {
		n.pass(1)
	}
	n.has(other, "monday a2 a1 a0")
	check(t, n.s.SetPolicy(t.Context(), nightly("a", "")))
	n.pass(0)
	n.has(other, "monday a1 a0")
}

func TestPolicyBacksUpACommonMoment(t *testing.T) {
	t.Parallel()
	n := newNights(t, nightly("a", "offsite"))
	a, b := n.volume("a"), n.volume("a")
	for _, v := range []*Volume{a, b} {
		check(t, n.s.SetProtection(t.Context(), v.Name, ProtectionChange{Together: new("vm1")}))
	}
	partners, _ := n.s.View().Partners(a.VolumeID)
	check(t, equal("partners", fmt.Sprint(partners["a"]), "["+b.VolumeID+"]"))
	n.slow = map[string]bool{a.VolumeID: true}
	n.pass(0)
	n.slow[b.VolumeID] = true
	for range 4 {
		n.pass(1)
	}
	n.slow = map[string]bool{b.VolumeID: true}
	n.pass(0)
	frontier := schedule.SnapshotName("a", n.now.AddDate(0, 0, -3))
	check(t, equal("backups of the slow member's moment", n.backups[frontier], 1))
}

func TestPolicyRechecksItsNewestBackup(t *testing.T) {
	t.Parallel()
	n := newNights(t, nightly("a", "offsite"))
	n.volume("a")
	n.pass(0)
	leader := n.s.protection.NewScheduler()
	leader.RecheckEvery = 0
	check(t, leader.Round(t.Context(), n.now))
	n.failing = "backup"
	n.pass(0)
	n.alarms("policy-late", "the bucket is full")
	n.failing = ""
	n.pass(0)
	n.alarms("", "")
}

// The job replaces its snapshot if the thaw does not confirm the freeze.
func TestPolicyBacksUpNoSnapshotWhoseJobIsUnfinished(t *testing.T) {
	t.Parallel()
	n := newNights(t, nightly("a", "offsite"))
	v := n.volume("a")
	n.stalled = "snapshot"
	n.pass(0)
	all, _ := n.s.View().Snapshots(v.VolumeID)
	jobs, _ := n.s.View().Jobs("", MaxJobs, JobFilter{Unfinished: true})
	n.report(v.VolumeID, append(all, snapshot(jobs[0].Volumes[0].Snapshot)))
	leader := n.s.protection.NewScheduler() // it remembers which volumes are quiet
	n.work(leader)
	check(t, equal("backups during the thaw", n.done["backup"], 0))

	claim, _ := ownJob(t, n.s, &jobs[0])
	check(t, posted(n.s.ReportJob(t.Context(), jobs[0].JobID, JobReport{ClaimID: claim, State: JobDone})))
	n.work(leader)
	check(t, equal("backups after the thaw", n.done["backup"], 1))
}

func TestPolicySparesADeletedClaim(t *testing.T) {
	t.Parallel()
	n := newNights(t, nightly("a", "offsite"))
	v := makeVolume(t, n.s)
	check(t, protect(t.Context(), n.s, v, "a"), n.s.RenameVolume(t.Context(), v.Name, schedule.DeletedClaimPrefix+"x"))
	n.failing = "snapshot"
	n.pass(3)
	check(t, equal("kinds of jobs", len(n.done), 0))
	n.alarms("", "")
}

func TestPolicyAvoidsAnAgentThatCannotWrite(t *testing.T) {
	t.Parallel()
	n := newNights(t, nightly("a", "offsite"))
	d := daemon(t, n.s, func(r *RegisterRequest) { r.LeaseTTL = MaxLeaseTTL })
	agent := ClaimJobRequest{DaemonID: d.DaemonID, Stores: []string{"/"}, Targets: []string{"offsite"}}
	agent.TargetErrors = []TargetError{{Target: "offsite", DaemonID: d.DaemonID, Detail: "read-only", Readable: true}}
	wantClaim(t, n.s, "an agent without jobs", agent, nil)
	check(t, equal("problems of a target that no policy writes", len(n.s.View().TargetProblems()), 0))

	n.volume("a")
	n.stalled = "backup"
	n.pass(0)
	wantClaim(t, n.s, "an agent that can't write", agent, nil)
	check(t, equal("problems", len(n.s.View().TargetProblems()), 1))
}

func TestFailoverGoesToAnAgentWithItsTarget(t *testing.T) {
	t.Parallel()
	n := newNights(t)
	agentWith := func(targets ...string) ClaimJobRequest {
		d := daemon(t, n.s, func(r *RegisterRequest) { r.LeaseTTL = MaxLeaseTTL })
		kinds := append(jobkind.Names(), jobkind.Guest)
		agent := ClaimJobRequest{DaemonID: d.DaemonID, Stores: []string{"/"}, Targets: targets, Kinds: kinds}
		wantClaim(t, n.s, "an agent without jobs", agent, nil)
		return agent
	}
	with, without := agentWith("vault"), agentWith()
	for target, taker := range map[string]ClaimJobRequest{"vault": with, "lost": without} {
		r := CreateJobRequest{Kind: "promote", Volumes: []string{makeVolume(t, n.s).Name}, Tries: target}
		job, err := n.s.CreateJob(t.Context(), r)
		check(t, err)
		if target == "vault" {
			wantClaim(t, n.s, "an agent without the target", without, nil)
		}
		wantClaim(t, n.s, "the agent for "+target, taker, job)
	}
}

func TestPolicyOfAFormerLeader(t *testing.T) {
	t.Parallel()
	n := newNights(t, nightly("a", "nowhere"))
	n.volume("a")
	ended := term{key: schema.KeyElection + "/0", rev: 1}
	check(t, answered(n.s.protection.NewScheduler().Round(ended.within(t.Context()), n.now), ErrConflict))
	if all, _ := n.s.View().Jobs("", MaxJobs, JobFilter{}); len(all) > 0 {
		t.Errorf("a former leader has created %+v", all)
	}
}

func TestStandby(t *testing.T) {
	t.Parallel()
	n, ctx := newNights(t, nightly("a", "offsite")), t.Context()
	s, v := n.s, idleWithSnapshot(t, n.s)
	becomes := func(kind string, standby bool) error {
		r := jobReq(kind, v)
		r.Target = "offsite"
		job := makeJob(t, s, r)
		claim, within := ownJob(t, s, job)
		defer func() { check(t, posted(s.ReportJob(ctx, job.JobID, JobReport{ClaimID: claim, State: JobDone}))) }()
		return s.ReportProtection(within, v.Name, ProtectionReport{Standby: &standby})
	}
	version := func(want int) error {
		_, rec := s.view.core.FindVolume(v.Name)
		return equal("the record's version", rec.V, want)
	}
	check(t, answered(s.ReportProtection(ctx, v.Name, ProtectionReport{Standby: new(true)}), ErrConflict),
		answered(becomes("backup", true), ErrConflict), becomes("demote", true), version(schema.ProtectedVersion))
	check(t, answered(openOn(ctx, s, v, asGateway), ErrOtherHost),
		answered(openOn(ctx, s, v, func(r *OpenLogRequest) { asGateway(r); r.HostEntry = v.VolumeID }), ErrInvalid),
		answered(openOn(ctx, s, v, func(r *OpenLogRequest) {
			asCommand(r)
			r.Rewrites = true
		}), ErrOtherHost))
	for _, kind := range []string{"rollback", "grow", "shrink", "import"} {
		check(t, answered(posted(s.CreateJob(ctx, jobReq(kind, v))), ErrOtherHost))
	}
	check(t, answered(s.ReserveGrowth(ctx, v.Name, 2*v.SizeBytes), ErrOtherHost))
	n.alarms("policy-late", "--backup")
	check(t, protect(ctx, s, v, "a"))
	n.pass(3)
	check(t, equal("jobs", fmt.Sprint(n.done), "map[follow:1]"))
	n.alarms("policy-late", "the primary's backups")

	leader := s.protection.NewScheduler()
	often := PolicySettings{Name: "a", EverySeconds: 60, KeepLast: 1, Backup: "offsite"}
	follows := func() int {
		check(t, leader.Round(ctx, n.now))
		all, _ := s.View().Jobs("", MaxJobs, JobFilter{Unfinished: true})
		for _, j := range all {
			n.do(&j)
		}
		return len(all)
	}
	check(t, equal("the first look", follows(), 1), equal("looks within the pause", follows(), 0))
	check(t, s.SetPolicy(ctx, often), equal("looks after the interval has changed", follows(), 1))
	n.now = n.now.Add(time.Minute)
	check(t, leader.Round(ctx, n.now))
	begun, _ := s.View().Jobs("", MaxJobs, JobFilter{Unfinished: true})
	if len(begun) == 0 {
		t.Fatal("no look has begun after the pause")
	}
	check(t, posted(s.CancelJob(ctx, begun[0].JobID, false)))
	n.now = n.now.Add(time.Minute)
	check(t, equal("looks right after a client has cancelled one", follows(), 0))
	check(t, becomes("promote", false), version(schema.StagedVersion), openOn(ctx, s, v, asGateway))
}

// A former primary has all its policies. It imports from the second target only while that has the newest backup.
// A policy's job has all of its volume's groups, so the groups of the caller say nothing there.
func TestStandbyHasThePartiesOfItsPrimary(t *testing.T) {
	t.Parallel()
	s := newNights(t).s
	v := idleWithSnapshot(t, s)
	d := daemon(t, s, func(r *RegisterRequest) { r.LeaseTTL = MaxLeaseTTL })
	wantClaim(t, s, "an agent", ClaimJobRequest{DaemonID: d.DaemonID, Targets: []string{"offsite"}}, nil)
	check(t, s.SetLogOwner(t.Context(), v.Log.LogID, Ownership{Groups: []string{"dba", "shop"}}, 0))
	request := jobReq("demote", v)
	request.Target = "offsite"
	_, within := ownJob(t, s, makeJob(t, s, request))
	for group, parties := range map[string][]string{"vm1": {}, "vm2": {"shop"}, "vm3": {"only-of-the-primary"}} {
		primary := &FollowedPrimary{Together: group, Parties: &parties}
		check(t, s.ReportProtection(within, v.Name, ProtectionReport{Followed: &group, Primary: primary}),
			s.SetProtection(within, v.Name, ProtectionChange{Together: &group}))
		now, _ := s.View().Volume(v.Name)
		check(t, equal("parties in "+group, fmt.Sprint(now.Protection.Parties), fmt.Sprint(parties)))
	}
}

// standby returns a standby of the group vm with policy a's snapshots of some ages in days, the oldest first.
func (n *nights) standby(primary *FollowedPrimary, ages ...int) *Volume {
	t, ctx := n.t, n.t.Context()
	v, w := withSnapshot(t, n.s)
	n.writers[v.VolumeID] = w
	var all []Snapshot
	var last time.Time
	for _, age := range ages {
		last = n.now.AddDate(0, 0, -age)
		all = append(all, snapshot(schedule.SnapshotName("a", last)))
	}
	n.report(v.VolumeID, all)
	check(t, n.s.CloseLog(ctx, w))

	r := jobReq("demote", v)
	r.Target = "offsite"
	job := makeJob(t, n.s, r)
	claim, within := ownJob(t, n.s, job)
	role := ProtectionReport{Target: "offsite", Standby: new(true), Newest: &TargetState{Snapshot: "s", TakenAt: last}}
	role.Primary = primary
	check(t, n.s.ReportProtection(within, v.Name, role),
		posted(n.s.ReportJob(ctx, job.JobID, JobReport{ClaimID: claim, State: JobDone})),
		n.s.SetProtection(ctx, v.Name, ProtectionChange{Policies: &[]string{"a"}, Together: new("vm")}))
	return v
}

// An agent of the previous release would update only the first volume of a job.
func TestStandbysOfAGuestFollowInOneJob(t *testing.T) {
	t.Parallel()
	former := slices.DeleteFunc(jobkind.Names(), func(kind string) bool { return kind == jobkind.Guest })
	for want, kinds := range map[string][]string{"[1 1]": former, "[2]": append(jobkind.Names(), jobkind.Guest)} {
		n := newNightsWith(t, kinds, nightly("a", "offsite"))
		n.standby(nil, 0)
		n.standby(nil, 0)
		n.stalled = "follow"
		n.pass(0)
		var sizes []int
		waiting, _ := n.s.View().Jobs("", MaxJobs, JobFilter{Unfinished: true})
		for _, j := range waiting {
			sizes = append(sizes, len(j.Volumes))
		}
		check(t, equal("volumes of the jobs", fmt.Sprint(sizes), want))
	}
}

// An import has stopped after the first disk, so a failover needs that disk's snapshot of the other's moment.
func TestStandbyKeepsTheMomentOfItsPartner(t *testing.T) {
	t.Parallel()
	for isPartner, want := range map[bool]string{true: "map[2:true 3:true]", false: "map[2:true 3:true 4:true]"} {
		n := newNights(t, nightly("a", "offsite"))
		ahead := n.standby(nil, 4, 3, 2, 1, 0)
		primary := &FollowedPrimary{Together: "vm", Snapshot: schedule.SnapshotName("a", n.now.AddDate(0, 0, -4))}
		if isPartner {
			primary.Partners = []string{ahead.VolumeID}
		}
		n.standby(primary, 4)
		check(t, equal("the ages of the deleted snapshots", n.deletedAges(), want))
	}
}

// deletedAges returns the ages in days of the snapshots that a leader wants to delete.
func (n *nights) deletedAges() string {
	t, ctx := n.t, n.t.Context()
	deleted := map[int]bool{} // by age
	leader := n.s.protection.NewScheduler()
	for range 20 {
		check(t, leader.Round(ctx, n.now))
		waiting, _ := n.s.View().Jobs("", MaxJobs, JobFilter{Unfinished: true})
		for _, j := range waiting {
			if _, at := schedule.ParseSnapshot(j.Volumes[0].Snapshot); j.Kind == "delete_snapshot" {
				deleted[int(n.now.Sub(at)/schedule.Day)] = true
			}
			claim, _ := ownJob(t, n.s, &j)
			check(t, posted(n.s.ReportJob(ctx, j.JobID, JobReport{ClaimID: claim, State: JobDone})))
		}
	}
	return fmt.Sprint(deleted)
}

func TestPolicyThatFreezesAgainRevivesNoOldError(t *testing.T) {
	t.Parallel()
	p := nightly("a", "")
	n := newNights(t, p)
	v := n.volume("a")
	n.pass(0)
	freezes := func(is bool) {
		p.Freeze = is
		check(t, n.s.SetPolicy(t.Context(), p))
	}
	fails := func() {
		check(t, n.s.ReportProtection(t.Context(), v.Name, ProtectionReport{FreezeError: new("no agent")}))
	}
	freezes(true)
	fails()
	freezes(true)
	n.alarms("guest-freeze", "no agent")
	freezes(false)
	freezes(true)
	n.alarms("", "")
	fails()
	n.alarms("guest-freeze", "no agent")
}

func TestStandbyWithTwoTargets(t *testing.T) {
	t.Parallel()
	n := newNights(t, nightly("a", "offsite"), nightly("b", "vault"))
	s, v := n.s, idleWithSnapshot(t, n.s)
	d := daemon(t, s, func(r *RegisterRequest) { r.LeaseTTL = MaxLeaseTTL })
	wantClaim(t, s, "an agent", ClaimJobRequest{DaemonID: d.DaemonID, Targets: []string{"vault"}}, nil)
	check(t, protect(t.Context(), s, v, "a", "b"))
	reports := func(kind, target string, r ProtectionReport) (ofSites string) {
		request := jobReq(kind, v)
		request.Target, r.Target, r.Newest = target, target, &TargetState{Snapshot: "monday", TakenAt: n.now}
		job := makeJob(t, s, request)
		claim, within := ownJob(t, s, job)
		check(t, s.ReportProtection(within, v.Name, r),
			posted(s.ReportJob(t.Context(), job.JobID, JobReport{ClaimID: claim, State: JobDone})))
		now, _ := s.View().Volume(v.Name)
		return now.Protection.Site.Target
	}
	followed := ProtectionReport{Followed: new("1")}
	reports("demote", "offsite", ProtectionReport{Standby: new(true)})
	check(t, equal("the target of switches", reports("follow", "vault", followed), "offsite"))

	n.now = n.now.AddDate(0, 0, 5)
	check(t, equal("problems without backups", len(s.View().ProtectionProblems(n.now)), 1))
	reports("follow", "offsite", followed)
	n.alarms("", "")

	check(t, protect(t.Context(), s, v, "b"))
	check(t, equal("the target after a move", reports("follow", "vault", followed), "vault"))
}

func TestRetentionAlarmEndsWithItsTarget(t *testing.T) {
	t.Parallel()
	n := newNights(t, nightly("a", "offsite"))
	v := n.volume("a")
	n.pass(0)
	refused := ProtectionReport{Target: "offsite", RetentionError: new("no right to delete")}
	check(t, n.s.ReportProtection(t.Context(), v.Name, refused))
	n.alarms("retention-stopped", "no right to delete")
	check(t, n.s.SetPolicy(t.Context(), nightly("a", "")))
	n.alarms("", "")
}

func TestDamageAlarmEndsWithItsTarget(t *testing.T) {
	t.Parallel()
	n := newNights(t, nightly("a", ""))
	v := n.volume("a")
	n.pass(0)
	reports := func(target, damage string, at time.Time) {
		r := ProtectionReport{Target: target, Damage: &damage, Newest: &TargetState{Snapshot: "monday", TakenAt: at}}
		check(t, n.s.ReportProtection(t.Context(), v.Name, r))
	}
	reports("former", "a piece is lost", n.now.Add(-time.Hour))
	n.alarms("backup-damaged", "a piece is lost")
	reports("offsite", "", n.now)
	n.alarms("", "")

	d := daemon(t, n.s, func(r *RegisterRequest) { r.LeaseTTL = MaxLeaseTTL })
	wantClaim(t, n.s, "an agent", ClaimJobRequest{DaemonID: d.DaemonID, Targets: []string{"former"}}, nil)
	n.alarms("backup-damaged", "a piece is lost")
}

func TestPolicyMakesWayForUsers(t *testing.T) {
	t.Parallel()
	n := newNights(t, nightly("a", ""))
	v := idleWithSnapshot(t, n.s)
	check(t, protect(t.Context(), n.s, v, "a"))
	n.stalled = "snapshot"
	n.pass(0)
	waiting, _ := n.s.View().Jobs("", 1, JobFilter{})
	claim, ctx := ownJob(t, n.s, &waiting[0])
	a, err := n.s.OpenLog(ctx, OpenLogRequest{Log: v.Log.LogID, Volume: true, Recovering: true})
	if err != nil {
		t.Fatal(err)
	}
	check(t, n.s.ReportSnapshots(ctx, v.VolumeID, ref(a), listed(9, snapshot("monday"), snapshot("unfinished-import"))),
		n.s.CloseLog(ctx, ref(a)), equal("opens in the journal", entriesOf(t, n.s, JournalLogOpened, v.Log.LogID), 1),
		equal("snapshots in the journal", entriesOf(t, n.s, JournalVolumeSnapshotCreated, v.Log.LogID), 1))

	rollback := make(chan error, 1)
	go func() { rollback <- posted(n.s.CreateJob(t.Context(), jobReq("rollback", v))) }()
	await.Until(t, "the rollback waits", func() bool {
		n.s.view.core.RLock()
		defer n.s.view.core.RUnlock()
		return n.s.view.t.Waits["jobs"] != nil || len(rollback) > 0
	})
	check(t, posted(n.s.ReportJob(t.Context(), waiting[0].JobID, JobReport{ClaimID: claim, State: JobDone})),
		<-rollback)
}

func TestReportsRaiseAndEndAlarms(t *testing.T) {
	t.Parallel()
	n := newNights(t)
	v := n.volume()
	reports := func(r ProtectionReport, kind, text string) {
		t.Helper()
		r.Target = "offsite"
		check(t, n.s.ReportProtection(t.Context(), v.Name, r))
		n.alarms(kind, text)
	}
	reports(ProtectionReport{Damage: new("a piece")}, "backup-damaged", "a piece")
	reports(ProtectionReport{Newest: &TargetState{Snapshot: "monday"}}, "backup-damaged", "a piece")
	reports(ProtectionReport{Damage: new(""), Split: new("both")}, "volume-split", "both")
	reports(ProtectionReport{Split: new("")}, "", "")
}

// newPolicy returns the name of a policy of its own.
func newPolicy(t *testing.T, s *Store) string {
	t.Helper()
	name := uuid.NewString()
	check(t, s.SetPolicy(t.Context(), nightly(name, "")))
	return name
}

func racesOfProtection() []race {
	s, edges := shared.store, shared.edges
	return []race{
		{"SetProtection", "the volume is deleted", schema.TableVolumes, func(t *testing.T, p *plan) error {
			v, ctx := makeVolume(t, s), t.Context()
			check(t, s.DeleteVolume(ctx, v.Name, 0, false))
			p.before = func() error { return s.DeleteVolume(ctx, v.Name, 0, true) }
			return answered(protect(p.in(ctx), edges, v, newPolicy(t, s)), ErrNotFound)
		}},
		{"SetProtection", "a job reports", schema.TableProtection, func(t *testing.T, p *plan) error {
			v, ctx := makeVolume(t, s), t.Context()
			p.before = func() error { return s.ReportProtection(ctx, v.Name, ProtectionReport{Split: new("both")}) }
			err := protect(p.in(ctx), edges, v, newPolicy(t, s))
			rec, _ := recordOf[schema.ProtectionRecord](t, schema.PrefixProtection+v.VolumeID)
			return errors.Join(err, equal("split", rec.Site.Split, "both"), equal("policies", len(rec.Policies), 1))
		}},
		{"SetProtection", "the policy is deleted", schema.TablePolicies, func(t *testing.T, p *plan) error {
			v, name := makeVolume(t, s), newPolicy(t, s)
			p.before = func() error { return s.DeletePolicy(t.Context(), name) }
			return answered(protect(p.in(t.Context()), edges, v, name), ErrInvalid)
		}},
		{"DeletePolicy", "a volume gets it", schema.TablePolicies, func(t *testing.T, p *plan) error {
			v, name := makeVolume(t, s), newPolicy(t, s)
			p.before = func() error { return protect(t.Context(), s, v, name) }
			return answered(edges.DeletePolicy(p.in(t.Context()), name), ErrConflict)
		}},
	}
}

func lostOfProtection() []lostAnswer {
	return []lostAnswer{
		{action: "SetProtection", stage: func(t *testing.T, s *Store) (lostCall, func() error) {
			v, name := makeVolume(t, s), newPolicy(t, s)
			return func(ctx context.Context, s *Store) (any, error) { return nil, protect(ctx, s, v, name) },
				func() error { return equal("entries", entriesOf(t, s, JournalVolumeProtection, v.Log.LogID), 1) }
		}},
		{action: "DeletePolicy", again: ErrNotFound, stage: func(t *testing.T, s *Store) (lostCall, func() error) {
			name := newPolicy(t, s)
			return func(ctx context.Context, s *Store) (any, error) {
					return nil, s.DeletePolicy(ctx, name)
				}, func() error {
					_, left := recordOf[schema.PolicyRecord](t, schema.PrefixPolicies+name)
					return equal("the policy is left", left.Exists(), false)
				}
		}},
	}
}

func tellingsOfProtection() []telling {
	return []telling{
		{kind: JournalVolumeProtection, stage: func(t *testing.T, s *Store) (func(context.Context) error, string) {
			v, name := makeVolume(t, s), newPolicy(t, s)
			return func(ctx context.Context) error { return protect(ctx, s, v, name) }, v.Log.LogID
		}},
		{kind: JournalPolicyChanged, stage: func(_ *testing.T, s *Store) (func(context.Context) error, string) {
			return func(ctx context.Context) error { return s.SetPolicy(ctx, nightly(uuid.NewString(), "")) }, ""
		}},
	}
}

func protectionMutations() (all []mutate.Mutation) {
	for _, m := range [][4]string{
		{"a policy deletes only its own snapshots", "protection/table", "of == policy", `of != ""`},
		{"a snapshot from the future delays no run", "protection/table", "!schedule.IsFuture(s.at, now)", "true"},
		{"a group has one owner", "protection/table", `v.log.Owner + "/" + v.Together`, "v.Together"},
		{"a tenant joins no other party", "protection/parties", "!slices.Contains(p.Groups, g)", "false"},
		{"a standby's job adds no party", "protection/volume", "v.followsParties(ctx)", "false"},
		{"the newest backup keeps its snapshot", "protection/plan", "!t.isBase(v, id)", "true"},
		{"a running backup keeps its snapshot", "protection/plan", "!t.jobs.ReadsSnapshot(id)", "true"},
		{"no backup overtakes another", "protection/plan", "has && first < s.position", "has && first < 0"},
		{"restored records cause no job", "protection/plan", "!t.Reconciliation(v.VolumeRow).Due", "true"},
		{"a restored policy deletes nothing", "protection/plan", "t.isPaused(p)", "false"},
		{"a frontier keeps its snapshots", "protection/plan", "!slices.Contains(shared, id)", "true"},
		{"a partner's moment stays", "protection/standbys", "v.Snapshots[i].Name == theirs.Snapshot", "false"},
		{"a policy takes the whole guest", "protection/groups", "len(rec.Policies) > 0", "false"},
		{"an earlier agent follows one disk", "protection/standbys", "!t.jobs.FollowsGuests(p.Backup)", "false"},
		{"a deleted claim gets no job", "protection/table", "schedule.DeletedClaimPrefix", `"/"`},
		{"a failure is told at once", "protection/problems", "!t.hasFailed(v, p)", "true"},
		{"the better agent gets the job", "jobs/targets", "access == writable", "true"},
		{"only a job changes a role", "protection/volume", "!jobs.ChangesRole(ctx, v.ID)", "false"},
		{"a user's job waits for a policy's", "jobs/create", "s.view.outwaits(ctx, err)", "false"},
		{"policies spare the journal", "jobs/scope", `c.rec.Policy != ""`, "false"},
		{"no guest opens a standby", "records/volume", "v == nil || !v.Rec.Standby", "true"},
	} {
		patch := mutate.Patch{File: "store/internal/" + m[1] + ".go", Old: m[2], New: m[3]}
		all = append(all, mutate.Mutation{Rule: m[0], Patches: []mutate.Patch{patch}})
	}
	return all
}

func TestMutationOfProtection(t *testing.T) {
	scenarios := mutate.Scenarios{Args: []string{"-test.run", "^Test(Polic|Standby)"}, TimeOut: "in vain"}
	scenarios.Notice(t, "..", protectionMutations())
}

func TestMistypedTargetRaisesAnAlarmSoon(t *testing.T) {
	t.Parallel()
	n := newNights(t, nightly("a", "ofsite"), nightly("b", "offsite"))
	n.volume("a")
	n.volume("b")
	n.now = time.Now().Add(time.Hour)
	n.alarms("policy-late", "")
}

// The volume may become a standby, which must have no snapshot or backup of its own.
func TestPolicyWaitsForTheEndOfARestoreJob(t *testing.T) {
	t.Parallel()
	n := newNights(t, nightly("a", "offsite"))
	r := volumeReq(t, n.s)
	job := makeJob(t, n.s, CreateJobRequest{
		Kind: "restore", Volumes: []string{r.Name}, Creates: true, Target: "offsite", Request: []byte(`{}`),
	})
	claim, within := ownJob(t, n.s, job)
	v, err := n.s.CreateVolume(within, r)
	if err != nil {
		t.Fatal(err)
	}
	opening := OpenLogRequest{Log: v.Log.LogID, Host: "h", PID: 7, LeaseTTL: time.Minute}
	asCommand(&opening)
	opened, err := n.s.OpenLog(within, opening)
	if err != nil {
		t.Fatal(err)
	}
	n.writers[v.VolumeID] = ref(opened)
	n.report(v.VolumeID, []Snapshot{snapshot(schedule.SnapshotName("a", n.now))})
	check(t, n.s.CloseLog(t.Context(), ref(opened)), protect(t.Context(), n.s, v, "a"))
	n.stalled = "restore"
	n.pass(0)
	check(t, equal("backups during the restore", n.done["backup"], 0),
		posted(n.s.ReportJob(t.Context(), job.JobID, JobReport{ClaimID: claim, State: JobDone})))
	n.pass(0)
	check(t, equal("backups after the restore", n.done["backup"], 1))
}
