package store

import (
	"context"
	"slices"
	"time"

	"github.com/tidwall/btree"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
)

// allJobs is the subject for which agents wait, in place of a volume's ID; see awaitSnapshots.
const allJobs = "jobs"

// jobTables holds the jobs in a view. Job IDs sort by the time of their creation.
type jobTables struct {
	rows       btree.Map[string, *jobRow]
	unfinished btree.Set[string]
	finished   btree.Map[int64, string]          // by the revision at which they have ended; one job ends at a time
	claims     map[string]string                 // job ID to claim ID
	claimed    map[string]string                 // the reverse
	deadlines  map[string]bool                   // the jobs whose deadline has not passed
	queues     map[string]*schema.JobQueueRecord // by volume ID
	creators   map[string]int                    // how many unfinished jobs each client has, except admins
	locks      int                               // how many queues have a lock
	agents     map[string]agentRow               // by daemon ID
}

type jobRow struct {
	rec  *schema.JobRecord
	mod  int64
	seen time.Time // when this server first saw the job
	// When this server saw the last claim begin, and end.
	taken, left time.Time
}

type agentRow struct {
	rec   *schema.JobAgentRecord
	lease clientv3.LeaseID
}

func newJobTables() *jobTables {
	return &jobTables{
		claims: make(map[string]string), claimed: make(map[string]string), deadlines: make(map[string]bool),
		queues: make(map[string]*schema.JobQueueRecord), agents: make(map[string]agentRow), creators: make(map[string]int),
	}
}

// setJobKey updates the tables with a key of a job, of a queue or of an agent.
func (t *tables) setJobKey(table, id string, e etcd.Entry, now time.Time) error {
	jobs := t.jobs
	defer t.jobChanged(id)
	switch table {
	case schema.TableJobs:
		return load(e, func(rec *schema.JobRecord) { jobs.set(id, &jobRow{rec: rec, mod: e.ModRevision, seen: now}) })
	case schema.TableJobOwners:
		if row := jobs.row(id); row != nil {
			row.taken = now
		}
		return load(e, func(rec *schema.JobOwnerRecord) { jobs.claims[id], jobs.claimed[rec.ClaimID] = rec.ClaimID, id })
	case schema.TableJobQueues:
		defer t.snapshotsChanged(id) // a gateway waits for its volume's first job without polling
		return load(e, func(rec *schema.JobQueueRecord) { jobs.setQueue(id, rec) })
	case schema.TableJobAgents:
		return load(e, func(rec *schema.JobAgentRecord) { jobs.agents[id] = agentRow{rec, e.Lease} })
	}
	jobs.deadlines[id] = true
	return nil
}

func (t *tables) removeJobKey(table, id string, now time.Time) {
	t.jobChanged(id)
	switch jobs := t.jobs; table {
	case schema.TableJobs:
		jobs.remove(id)
	case schema.TableJobOwners:
		if jobs.claimed[jobs.claims[id]] == id {
			delete(jobs.claimed, jobs.claims[id])
		}
		delete(jobs.claims, id)
		if row, _ := jobs.rows.Get(id); row != nil {
			row.left = now
		}
	case schema.TableJobQueues:
		jobs.setQueue(id, nil)
	case schema.TableJobAgents:
		delete(jobs.agents, id)
	default:
		delete(jobs.deadlines, id)
	}
}

// row returns nil if there is no such job.
func (j *jobTables) row(id string) *jobRow {
	row, _ := j.rows.Get(id)
	return row
}

func (j *jobTables) set(id string, row *jobRow) {
	if old := j.remove(id); old != nil {
		row.seen, row.taken, row.left = old.seen, old.taken, old.left
	}
	if j.rows.Set(id, row); row.rec.Outcome == "" {
		j.unfinished.Insert(id)
		j.count(row.rec, 1)
	} else {
		j.finished.Set(row.mod, id)
	}
}

func (j *jobTables) remove(id string) *jobRow {
	old, _ := j.rows.Delete(id)
	switch {
	case old == nil:
	case old.rec.Outcome == "":
		j.unfinished.Delete(id)
		j.count(old.rec, -1)
	default:
		j.finished.Delete(old.mod)
	}
	return old
}

func (j *jobTables) count(rec *schema.JobRecord, n int) {
	if name := rec.Creator.Name; name != "" && !rec.Creator.Admin {
		if j.creators[name] += n; j.creators[name] == 0 {
			delete(j.creators, name)
		}
	}
}

func (j *jobTables) setQueue(id string, rec *schema.JobQueueRecord) {
	if old := j.queues[id]; old != nil && old.Lock() != nil {
		j.locks--
	}
	if delete(j.queues, id); rec == nil {
		return
	}
	if j.queues[id] = rec; rec.Lock() != nil {
		j.locks++
	}
}

// jobChanged wakes the calls that wait for a job, and for the jobs of its volumes.
func (t *tables) jobChanged(id string) {
	if row, _ := t.jobs.rows.Get(id); row != nil {
		for _, v := range row.rec.Volumes {
			t.snapshotsChanged(v.VolumeID)
		}
		t.snapshotsChanged(allJobs)
	}
}

// job returns the job's public form, and false if there is none.
func (t *tables) job(id string) (Job, bool) {
	row, _ := t.jobs.rows.Get(id)
	if row == nil {
		return Job{}, false
	}
	job := publicJob(id, row.rec, t.jobs.claims[id] != "")
	if job.Detail = t.detailOf(row.rec); job.State == JobWaiting {
		job.WaitsFor, job.NeedsOwner = t.waitsFor(id, row)
	}
	return job, true
}

// Job returns the job with this ID, and false if there is none.
func (v *View) Job(id string) (Job, bool) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.t.job(id)
}

// AwaitJob returns when a job has ended or is gone, or when ctx ends.
func (v *View) AwaitJob(ctx context.Context, job *Job) {
	if v.WaitRevision(ctx, job.created) != nil {
		return
	}
	v.awaitSnapshots(ctx, job.Volumes[0].VolumeID, func(t *tables, _ *volumeRow) bool {
		return !t.jobs.unfinished.Contains(job.JobID)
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
	v.mu.RLock()
	defer v.mu.RUnlock()
	named, _ := v.t.volumeNames.Get(f.Volume)
	is := func(one JobVolume) bool {
		return f.Volume == "" || one.VolumeID == f.Volume || one.VolumeID == named || one.Name == f.Volume
	}
	add := func(id string, row *jobRow) bool {
		if id != last && (!f.Unfinished || row.rec.Outcome == "") && slices.ContainsFunc(row.rec.Volumes, is) {
			job, _ := v.t.job(id)
			out = append(out, job)
		}
		return len(out) < n
	}
	if last == "" {
		v.t.jobs.rows.Reverse(add)
	} else {
		v.t.jobs.rows.Descend(last, add)
	}
	return out, v.revision
}

// CountJobs counts the unfinished jobs. A job that needs an owner is not counted as waiting.
func (v *View) CountJobs() (running, waiting, needOwner int64) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	v.t.jobs.unfinished.Scan(func(id string) bool {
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
	v.mu.RLock()
	defer v.mu.RUnlock()
	if row, _ := v.t.jobs.rows.Get(id); row != nil {
		return time.Since(row.seen)
	}
	return 0
}

// jobsToSweep returns the jobs that must end without a report, and the finished jobs above the limit.
// orphans has the revisions of those due jobs that are due only because they are orphans.
func (v *View) jobsToSweep() (due []string, orphans map[string]int64, surplus []string) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	jobs, orphans := v.t.jobs, map[string]int64{}
	jobs.unfinished.Scan(func(id string) bool {
		if row, _ := jobs.rows.Get(id); v.t.mustEnd(id, row.rec) {
			due = append(due, id)
		} else if v.t.isOrphan(id, row) {
			due, orphans[id] = append(due, id), row.mod
		}
		return true
	})
	jobs.finished.Scan(func(_ int64, id string) bool {
		if len(surplus) >= jobs.finished.Len()-MaxJobs {
			return false
		}
		surplus = append(surplus, id)
		return true
	})
	return due, orphans, surplus
}

// mustEnd is dueEnd by the view.
func (t *tables) mustEnd(id string, rec *schema.JobRecord) bool {
	j := jobEntries{rec: *rec, outdated: rec.Generation != t.generation}
	if j.kind, _ = jobKindOf(rec.Kind); t.jobs.claims[id] != "" {
		j.owner.ModRevision = 1
	}
	if t.jobs.deadlines[id] {
		j.deadline.ModRevision = 1
	}
	return j.dueEnd() != nil
}

func (v *View) originIDs(id string) []string {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.t.originIDs(id)
}

// volumeLog returns the row of a volume's log, or nil.
func (t *tables) volumeLog(id string) *logRow {
	if v := t.volumes[id]; v != nil && v.rec != nil {
		return t.logs[v.rec.LogID]
	}
	return nil
}
