package protection

import (
	"slices"
	"time"

	"github.com/gravenio/graven/store/internal/jobs"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/view"
)

// recheckEvery is the longest time for which no job looks at a volume's newest backup.
const recheckEvery = 5 * time.Minute

// rechecks returns orders to back up the snapshots of the newest backups again, for the targets that have no other
// order. Such a job sends nothing, unless pieces were lost or archived. It renews the reports, and retries retention.
func (c *Scheduler) rechecks(t *Table, v volume, others []order) (all []order) {
	if v.Rec.Standby || !t.isReady(v) {
		return nil
	}
	for _, p := range t.policiesOf(v) {
		newest := records.FindSnapshot(v.Snapshots, v.Targets[p.Backup].SnapshotID)
		hasTarget := func(o order) bool { return o.kind == jobs.KindBackup && o.target == p.Backup }
		if newest == nil || slices.ContainsFunc(others, hasTarget) || slices.ContainsFunc(all, hasTarget) {
			continue
		}

		since, hasFailed := t.Made, false
		if last := t.jobs.LastOfPolicy(jobs.KindBackup, v.id, p.Backup); last != nil {
			since, hasFailed = view.Latest(last.Seen, last.Left), last.Rec.Problem != ""
		}
		if hasFailed || time.Since(since) >= c.RecheckEvery {
			o := v.order(jobs.KindBackup, p, newest.SnapshotID)
			o.target, o.isRecheck = p.Backup, true
			all = append(all, o)
		}
	}
	return all
}
