package protection

import (
	"slices"
	"time"

	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/store/internal/jobs"
	"github.com/gravenio/graven/store/internal/view"
)

// unverifiedFor returns for how long a verification of the volume's backups has been due; negative if none is.
func (v volume) unverifiedFor(p *policyRow, now time.Time) time.Duration {
	state := v.Targets[p.Backup]
	if p.VerifySeconds == 0 || v.Rec.Standby || state.TakenAt.IsZero() {
		return -1
	}
	since := v.Policies[p.Name]
	if !state.VerifiedAt.IsZero() && !schedule.IsFuture(state.VerifiedAt, now) {
		since = state.VerifiedAt
	}
	return now.Sub(since) - p.verifyEvery()
}

func (p *policyRow) verifyEvery() time.Duration { return time.Duration(p.VerifySeconds) * time.Second }

// verifications returns the orders to read a volume's backups. The next backup or recheck heals what they find.
// A verification would delay a backup to its own target by hours, so it waits for the other orders that lead to one.
func (t *Table) verifications(v volume, others []order, now time.Time) (all []order) {
	for _, p := range t.policiesOf(v) {
		leadsToBackup := func(o order) bool {
			return (o.kind == "snapshot" || o.kind == jobs.KindBackup) && o.policy.Backup == p.Backup
		}
		if v.unverifiedFor(p, now) >= 0 && !slices.ContainsFunc(others, leadsToBackup) {
			o := v.order(jobs.KindVerify, p, "")
			o.target = p.Backup
			all = append(all, o)
		}
	}
	return all
}

// isUnverified reports whether a verification is late. Few run at a time, so each has one more interval for its turn.
func (v volume) isUnverified(p *policyRow, now time.Time) bool {
	patience := p.verifyEvery() + setUpTime
	return v.unverifiedFor(p, now) > patience && now.Sub(view.Latest(p.changedAt, v.Policies[p.Name])) > patience
}
