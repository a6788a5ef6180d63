package store

import (
	"errors"
	"strings"
	"testing"
	"time"
)

func (n *nights) policiesOf(v *Volume) string {
	now, _ := n.s.View().Volume(v.VolumeID)
	if now.Protection == nil {
		return ""
	}
	return strings.Join(now.Protection.Policies, ",")
}

func TestDefaultPolicyReachesOnlyVolumesWithoutAChoice(t *testing.T) {
	t.Parallel()
	usual := nightly("usual", "")
	usual.Default = true
	n := newNights(t, usual, nightly("own", ""))
	own, none := n.volume("own"), n.volume([]string{}...)
	plain, writer := withSnapshot(t, n.s)
	n.writers[plain.VolumeID] = writer

	check(t, n.s.protection.NewScheduler().Round(t.Context(), plain.CreatedAt),
		equal("policies of a volume whose creator may still name some", n.policiesOf(plain), ""))
	n.pass(0)
	check(t, equal("policies", n.policiesOf(own)+"/"+n.policiesOf(none)+"/"+n.policiesOf(plain), "own//usual"))
	n.has(plain, "monday usual0")

	second := nightly("second", "")
	second.Default, second.KeepDaily = true, 999
	if err := n.s.SetPolicy(t.Context(), second); !errors.Is(err, ErrInvalid) {
		t.Errorf("defaults that keep too many snapshots together: %v", err)
	}
}

func TestPolicyKeepsFewerSnapshotsThanBackups(t *testing.T) {
	t.Parallel()
	p := nightly("a", "offsite")
	p.KeepDaily, p.KeepSnapshots = 300, 2
	n := newNights(t, p)
	v := n.volume("a")
	for range 4 {
		n.pass(1)
	}
	n.has(v, "monday a1 a0")
}

func TestPolicyVerifiesBackupsOrIsLate(t *testing.T) {
	t.Parallel()
	p := nightly("a", "offsite")
	p.VerifySeconds = 4 * 86400
	n := newNights(t, p)
	v := n.volume("a")
	n.pass(1)
	check(t, equal("early verifications", n.done["verify"], 0))

	n.stalled = "verify"
	n.pass(4)
	jobs, _ := n.s.View().Jobs("", MaxJobs, JobFilter{Unfinished: true})
	if len(jobs) != 1 || jobs[0].Kind != "verify" {
		t.Fatalf("the unfinished jobs are %+v, want one verification", jobs)
	}
	n.alarms("", "")
	n.failing = "verify"
	n.do(&jobs[0])
	n.pass(4)
	late := n.s.View().ProtectionProblems(n.now)
	if len(late) != 1 || !strings.Contains(late[0].Detail, "has not verified the backups") {
		t.Errorf("the problems are %+v", late)
	}

	check(t, n.s.ReportProtection(t.Context(), v.VolumeID, ProtectionReport{Target: "offsite", Verified: true}))
	now, _ := n.s.View().Volume(v.VolumeID)
	if at := now.Protection.Targets["offsite"].VerifiedAt; at.IsZero() || at.After(time.Now()) {
		t.Errorf("verified at %v", at)
	}
}

func TestTargetThatFailsStopsNoVerificationInAnother(t *testing.T) {
	t.Parallel()
	for target, want := range map[string]int{"": 1, "lost": 1, "offsite": 0} {
		p := nightly("a", "offsite")
		p.VerifySeconds = 4 * 86400
		n := newNights(t, p, nightly("b", target))
		d := daemon(t, n.s, func(r *RegisterRequest) { r.LeaseTTL = MaxLeaseTTL })
		agent := ClaimJobRequest{DaemonID: d.DaemonID, Stores: []string{"/"}, Targets: []string{"lost"}}
		wantClaim(t, n.s, "an agent", agent, nil)
		n.volume("a", "b")
		n.pass(1)
		if target == "offsite" { // a verification would delay the next attempt
			n.failing = "backup"
		}
		n.stalled = "verify"
		n.pass(4)
		jobs, _ := n.s.View().Jobs("", MaxJobs, JobFilter{Unfinished: true})
		check(t, equal("verifications beside a policy with the target "+target, len(jobs), want))
	}
}

// A verification waits for its target until it is cancelled.
func TestStalledVerificationsStopNoneInAnotherTarget(t *testing.T) {
	t.Parallel()
	lost, intact := nightly("a", "lost"), nightly("b", "offsite")
	lost.VerifySeconds, intact.VerifySeconds = 4*86400, 8*86400
	n := newNights(t, lost, intact)
	n.stalled, n.hasLost = "verify", true
	d := daemon(t, n.s, func(r *RegisterRequest) { r.LeaseTTL = MaxLeaseTTL })
	agent := ClaimJobRequest{DaemonID: d.DaemonID, Stores: []string{"/"}, Targets: []string{"lost"}}
	wantClaim(t, n.s, "an agent", agent, nil)
	for _, policy := range []string{"a", "a", "a", "b"} {
		n.volume(policy)
	}
	for _, want := range []int{2, 3} {
		n.pass(4)
		n.pass(0)
		jobs, _ := n.s.View().Jobs("", MaxJobs, JobFilter{Unfinished: true})
		check(t, equal("verifications", len(jobs), want))
	}
}
