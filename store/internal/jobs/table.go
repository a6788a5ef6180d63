package jobs

import (
	"context"
	"maps"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/internal/volumes/jobkind"
	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
)

// allJobs is the subject for which agents wait, in place of a volume's ID; see AwaitChange.
const allJobs = "jobs"

// JobRow is a job, and when this server saw it change.
type JobRow struct {
	id   string
	Rec  *schema.JobRecord
	Mod  int64
	Seen time.Time // when this server first saw the job
	// When this server saw the last claim begin, and end.
	taken, Left time.Time
}

type agentRow struct {
	rec   *schema.JobAgentRecord
	lease clientv3.LeaseID
}

// Set updates the tables with a key of a job, of a queue or of an agent.
func (t *Table) Set(table, id string, e etcd.Entry, now time.Time) error {
	defer t.jobChanged(id)
	switch table {
	case schema.TableJobs:
		return view.Load(e, func(rec *schema.JobRecord) {
			t.PutJob(id, &JobRow{Rec: rec, Mod: e.ModRevision, Seen: now})
		})
	case schema.TableJobOwners:
		if row := t.JobRowOf(id); row != nil {
			row.taken = now
		}
		return view.Load(e, func(rec *schema.JobOwnerRecord) { t.claims[id], t.claimed[rec.ClaimID] = rec.ClaimID, id })
	case schema.TableJobQueues:
		defer t.Wake(id) // a gateway waits for its volume's first job without polling
		return view.Load(e, func(rec *schema.JobQueueRecord) { t.setQueue(id, rec) })
	case schema.TableJobAgents:
		return view.Load(e, func(rec *schema.JobAgentRecord) { t.agents[id] = agentRow{rec, e.Lease} })
	}
	t.deadlines[id] = true
	return nil
}

// Remove removes a key of a job, of a queue or of an agent.
func (t *Table) Remove(table, id string, now time.Time) {
	t.jobChanged(id)
	switch table {
	case schema.TableJobs:
		t.DropJob(id)
	case schema.TableJobOwners:
		if t.claimed[t.claims[id]] == id {
			delete(t.claimed, t.claims[id])
		}
		delete(t.claims, id)
		if row, _ := t.rows.Get(id); row != nil {
			row.Left = now
		}
	case schema.TableJobQueues:
		t.setQueue(id, nil)
	case schema.TableJobAgents:
		delete(t.agents, id)
	default:
		delete(t.deadlines, id)
	}
}

// JobRowOf returns nil if there is no such job.
func (t *Table) JobRowOf(id string) *JobRow {
	row, _ := t.rows.Get(id)
	return row
}

// PutJob adds or replaces a job.
func (t *Table) PutJob(id string, row *JobRow) {
	if old := t.DropJob(id); old != nil {
		row.Seen, row.taken, row.Left = old.Seen, old.taken, old.Left
	}
	row.id = id
	switch t.rows.Set(id, row); {
	case row.Rec.Outcome == "":
		t.unfinished.Insert(id)
		t.countJob(row.Rec, 1)
	case row.Rec.Policy != "":
		t.ofPolicies.finish(row)
	default:
		t.finished.Set(row.Mod, id)
	}
}

// DropJob removes a job, and returns its row or nil.
func (t *Table) DropJob(id string) *JobRow {
	old, _ := t.rows.Delete(id)
	switch {
	case old == nil:
	case old.Rec.Outcome == "":
		t.unfinished.Delete(id)
		t.countJob(old.Rec, -1)
	case old.Rec.Policy != "":
		t.ofPolicies.forget(old)
	default:
		t.finished.Delete(old.Mod)
	}
	return old
}

func (t *Table) countJob(rec *schema.JobRecord, n int) {
	if t.countReader(rec, n); rec.Policy != "" {
		t.ofPolicies.count(rec, n)
	} else if name := rec.Creator.Name; name != "" && !rec.Creator.Admin {
		if t.creators[name] += n; t.creators[name] == 0 {
			delete(t.creators, name)
		}
	}
}

func (t *Table) setQueue(id string, rec *schema.JobQueueRecord) {
	if delete(t.Queues, id); rec == nil {
		t.Link(id, "")
		return
	}
	t.Link(id, allJobs) // a change of the volume may let an agent take the job
	t.Queues[id] = rec
}

// jobChanged wakes the calls that wait for a job, and for the jobs of its volumes.
func (t *Table) jobChanged(id string) {
	if row, _ := t.rows.Get(id); row != nil {
		for _, v := range row.Rec.Volumes {
			t.Wake(v.VolumeID)
		}
		t.Wake(allJobs)
	}
}

// job returns the job's public form, and false if there is none.
func (t *Table) job(id string) (Job, bool) {
	row, _ := t.rows.Get(id)
	if row == nil {
		return Job{}, false
	}
	job := publicJob(id, row.Rec, t.claims[id] != "")
	if job.Detail = t.detailOf(id, row.Rec); job.State == JobWaiting {
		job.WaitsFor, job.NeedsOwner = t.waitsFor(id, row)
	}
	return job, true
}

// Job returns the job with this ID, and false if there is none.
func (v *View) Job(id string) (Job, bool) {
	v.RLock()
	defer v.RUnlock()
	return v.t.job(id)
}

// AwaitJob returns when a job has ended or is gone, or when ctx ends.
func (v *View) AwaitJob(ctx context.Context, job *Job) {
	if v.WaitRevision(ctx, job.created) != nil {
		return
	}
	v.AwaitChange(ctx, job.Volumes[0].VolumeID, func(_ *view.VolumeRow) bool {
		return !v.t.unfinished.Contains(job.JobID)
	})
}

// JobFilter selects jobs. The zero value selects all.
type JobFilter struct {
	// Volume is an ID or a name. A name selects the jobs of the volume that has the name, and the jobs
	// that were created for that name.
	Volume     string
	Unfinished bool
}

// Jobs returns up to n jobs before the one with this ID ("" for the first page), the newest first,
// and the revision.
func (v *View) Jobs(last string, n int, f JobFilter) (out []Job, _ int64) {
	v.RLock()
	defer v.RUnlock()
	named, _ := v.t.VolumeNames.Get(f.Volume)
	is := func(one schema.JobVolume) bool {
		return f.Volume == "" || one.VolumeID == f.Volume || one.VolumeID == named || one.Name == f.Volume
	}
	add := func(id string, row *JobRow) bool {
		if f.Volume == "" && row.Rec.Policy != "" && row.Rec.Outcome == string(JobDone) {
			return true // the volume's own list has it
		}
		if id != last && (!f.Unfinished || row.Rec.Outcome == "") && slices.ContainsFunc(row.Rec.Volumes, is) {
			job, _ := v.t.job(id)
			out = append(out, job)
		}
		return len(out) < n
	}
	if last == "" {
		v.t.rows.Reverse(add)
	} else {
		v.t.rows.Descend(last, add)
	}
	return out, v.At
}

// CountJobs counts the unfinished jobs.
func (v *View) CountJobs() (running, waiting, needOwner int64) {
	v.RLock()
	defer v.RUnlock()
	v.t.unfinished.Scan(func(id string) bool {
		switch job, _ := v.t.job(id); {
		case job.State == JobRunning:
			running++
		case job.NeedsOwner:
			needOwner++
		default:
			waiting++
		}
		return true
	})
	return running, waiting, needOwner
}

// jobAge returns for how long this server has known a job.
func (v *View) jobAge(id string) time.Duration {
	v.RLock()
	defer v.RUnlock()
	if row, _ := v.t.rows.Get(id); row != nil {
		return time.Since(row.Seen)
	}
	return 0
}

// JobsToSweep returns the jobs that must end without a report, and the finished jobs above the limit.
// orphans has the revisions of those due jobs that are due only because they are orphans.
func (v *View) JobsToSweep() (due []string, orphans map[string]int64, surplus []string) {
	v.RLock()
	defer v.RUnlock()
	t, orphans := v.t, map[string]int64{}
	t.unfinished.Scan(func(id string) bool {
		if row, _ := t.rows.Get(id); v.t.mustEnd(id, row.Rec) {
			due = append(due, id)
		} else if v.t.isOrphan(id, row) {
			due, orphans[id] = append(due, id), row.Mod
		}
		return true
	})
	t.finished.Scan(func(_ int64, id string) bool {
		if len(surplus) >= t.finished.Len()-MaxJobs {
			return false
		}
		surplus = append(surplus, id)
		return true
	})
	return due, orphans, slices.AppendSeq(surplus, maps.Keys(t.ofPolicies.superseded))
}

// mustEnd is dueEnd by the view.
func (t *Table) mustEnd(id string, rec *schema.JobRecord) bool {
	j := jobEntries{rec: *rec, outdated: rec.Generation != t.Generation}
	if j.kind = jobkind.Of(rec.Kind); t.claims[id] != "" {
		j.owner.ModRevision = 1
	}
	if t.deadlines[id] {
		j.deadline.ModRevision = 1
	}
	return j.dueEnd() != nil
}

// QueueOf returns a volume's unfinished jobs, or nil.
func (t *Table) QueueOf(volumeID string) *schema.JobQueueRecord { return t.Queues[volumeID] }

// HasLockOwner reports whether a job has locked a volume, and has an owner.
func (t *Table) HasLockOwner(volumeID string) bool {
	q := t.Queues[volumeID]
	return q != nil && q.Lock() != nil && t.claims[q.Lock().JobID] != ""
}
