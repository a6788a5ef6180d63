package jobs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/gravenio/graven/internal/volumes/jobkind"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
)

// Policies create far more jobs than users do. These rules keep them from displacing the users' jobs: they have
// limits of their own, their opens get no journal entry, and a volume keeps only the newest finished job of each kind.

const (
	// maxPolicyBackups and maxPolicyOthers limit the policies' unfinished jobs. A stalled target stops no snapshot.
	maxPolicyBackups, maxPolicyOthers = MaxJobs / 8, 256
	// maxPolicyVerifies is low, because each reads for hours in a slot that a backup could use. Like those slots, it
	// counts for each target: a verification waits for its target until it is cancelled.
	maxPolicyVerifies = 2
)

// policyJobs indexes the jobs that policies have created.
type policyJobs struct {
	backups, others int                    // unfinished
	verifies        map[string]int         // unfinished, by target
	newest          map[policyWork]*JobRow // finished
	superseded      map[string]bool        // the IDs of the other finished jobs
}

// policyWork is what the jobs that supersede each other have in common.
type policyWork struct{ kind, volumeID, target string }

func workOf(rec *schema.JobRecord) policyWork {
	first := slices.MinFunc(rec.Volumes, func(a, b schema.JobVolume) int { return cmp.Compare(a.VolumeID, b.VolumeID) })
	return policyWork{rec.Kind, first.VolumeID, rec.Target}
}

func (p *policyJobs) count(rec *schema.JobRecord, n int) {
	switch rec.Kind {
	case KindBackup:
		p.backups += n
	case KindVerify:
		if p.verifies[rec.Target] += n; p.verifies[rec.Target] == 0 {
			delete(p.verifies, rec.Target)
		}
	default:
		p.others += n
	}
}

func (p *policyJobs) finish(row *JobRow) {
	work := workOf(row.Rec)
	if old := p.newest[work]; old != nil {
		if old.Mod > row.Mod {
			old, row = row, old
		}
		p.superseded[old.id] = true
	}
	p.newest[work] = row
}

func (p *policyJobs) forget(row *JobRow) {
	if delete(p.superseded, row.id); p.newest[workOf(row.Rec)] == row {
		delete(p.newest, workOf(row.Rec))
	}
}

// HasRoomFor reports whether the policies may create another job of a kind. target may be "".
func (t *Table) HasRoomFor(kind, target string) bool {
	switch kind {
	case KindBackup:
		return t.ofPolicies.backups < maxPolicyBackups
	case KindVerify:
		return t.ofPolicies.verifies[target] < maxPolicyVerifies
	}
	return t.ofPolicies.others < maxPolicyOthers
}

// FollowsGuests reports whether an agent with a target can update all standbys of a guest in one job.
func (t *Table) FollowsGuests(target string) bool {
	return t.hasAgent(jobkind.Guest, []string{targetScheme + target})
}

// IsBusy reports whether a new job of a kind would have to wait in a queue, or be refused.
func (t *Table) IsBusy(queueID, kind string) bool {
	rules := jobkind.Of(kind)
	q := t.Queues[queueID]
	return q != nil && (rules.Background || rules.Exclusive || q.Ahead("") != nil)
}

// ReadsSnapshot reports whether an unfinished job backs a snapshot up, or clones it.
func (t *Table) ReadsSnapshot(snapshotID string) bool { return t.readers[snapshotID] > 0 }

// TakesSnapshot reports whether an unfinished job takes a volume's snapshot with a name. That job replaces the snapshot
// if the thaw does not confirm its freeze.
func (t *Table) TakesSnapshot(volumeID, name string) bool {
	q := t.Queues[volumeID]
	return q != nil && slices.ContainsFunc(q.Jobs, func(job schema.QueuedJobRecord) bool {
		row, _ := t.rows.Get(job.JobID)
		isIt := func(v schema.JobVolume) bool { return v.VolumeID == volumeID && v.Snapshot == name }
		return job.Kind == "snapshot" && row != nil && slices.ContainsFunc(row.Rec.Volumes, isIt)
	})
}

func (t *Table) countReader(rec *schema.JobRecord, n int) {
	read := rec.Origin
	if rec.Kind == KindBackup {
		read = &rec.Volumes[0]
	}
	if read == nil {
		return
	}
	if t.readers[read.SnapshotID] += n; t.readers[read.SnapshotID] == 0 {
		delete(t.readers, read.SnapshotID)
	}
}

// LastOfPolicy returns the newest finished job of a kind that a policy has created for a volume, or nil.
func (t *Table) LastOfPolicy(kind, volumeID, target string) *JobRow {
	return t.ofPolicies.newest[policyWork{kind, volumeID, target}]
}

// BacksUp returns the name of the snapshot that an unfinished job copies to a target, or "".
func (t *Table) BacksUp(volumeID, target string) string {
	q := t.Queues[schema.TargetQueue(target, volumeID)]
	if q == nil {
		return ""
	}
	if row := t.JobRowOf(q.Jobs[0].JobID); row != nil && row.Rec.Kind == KindBackup {
		return row.Rec.Volumes[0].Snapshot
	}
	return ""
}

// WhyUndone says what keeps a policy's job of a kind from success; "" if that is not known.
func (t *Table) WhyUndone(kind string, v schema.JobVolume, target string) string {
	rec := &schema.JobRecord{Kind: kind, Volumes: []schema.JobVolume{v}, Target: target}
	rec.Apart = jobkind.Of(kind).Apart
	q, last := t.Queues[rec.QueueIDs()[0]], t.ofPolicies.newest[workOf(rec)]
	switch why := t.whyNoTaker(rec); {
	case why != "":
		return why
	case last != nil && last.Rec.Problem != "":
		return fmt.Sprintf("job %s has failed: %s", last.id, last.Rec.Detail)
	case q != nil:
		return fmt.Sprintf("job %s (%s) has not ended", q.Jobs[0].JobID, q.Jobs[0].Kind)
	}
	return ""
}

// policyPatience is how long a user's request waits for a policy's job that is in its way.
const policyPatience = 3 * time.Second

// outwaits reports whether a policy's job has caused an error, and has ended a moment later.
func (v *View) outwaits(ctx context.Context, err error) (ended bool) {
	e, ok := errors.AsType[*JobError](err)
	if !ok {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, policyPatience)
	defer cancel()
	v.AwaitChange(ctx, allJobs, func(*view.VolumeRow) bool {
		row := v.t.JobRowOf(e.JobID)
		if row == nil || row.Rec.Policy == "" {
			return true
		}
		ended = row.Rec.Outcome != ""
		return ended
	})
	return ended
}

// Rewound returns the IDs of the volumes whose rollback or restore in place has ended within a time.
func (t *Table) Rewound(within time.Duration) map[string]bool {
	ids := map[string]bool{}
	t.finished.Scan(func(_ int64, id string) bool {
		row := t.JobRowOf(id)
		if kind := row.Rec.Kind; (kind == "rollback" || kind == "restore_in_place") && time.Since(row.Left) < within {
			for _, v := range row.Rec.Volumes {
				ids[v.VolumeID] = true
			}
		}
		return true
	})
	return ids
}
