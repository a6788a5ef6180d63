package manage

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"time"
	"unicode"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/volumes/jobkind"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/gateway"
	"github.com/gravenio/graven/volume/internal/feedback"
	"github.com/gravenio/graven/volume/manage/jobclient"
)

// stance is what an operation does about an earlier job of its volume that has not ended.
type stance int

const (
	passes   stance = iota // the operation goes ahead, if necessary without a job
	awaits                 // the operation waits for the job's end
	replaces               // the operation abandons the job
)

// makeWay awaits or ends the volume's earlier jobs, and reads the volume's record. It returns an
// earlier job that has done the operation, or that would do so and needs an owner; or nil.
func (o *caller) makeWay(ctx context.Context) (joined *openapi.Job, _ error) {
	if err := o.load(ctx); err != nil {
		return nil, err
	}
	list, err := jobclient.Unfinished(ctx, o.API, o.request.Volume)
	if err != nil || len(list) == 0 {
		return nil, err
	}
	for _, listed := range slices.Backward(list) {
		if joined, err = o.settle(ctx, listed.JobID); err != nil {
			return nil, err
		}
	}
	if joined != nil { // only the newest job counts: a later job may have undone its work
		return joined, nil
	}
	return nil, o.load(ctx)
}

// endCreation ends the job that is to create a volume that does not exist yet. It reports whether it has done so.
func (m *Manager) endCreation(ctx context.Context, c *gateway.Cluster, name string) (bool, error) {
	o := &caller{operation: operation{request: openapi.JobRequest{Volume: name}}, Cluster: c, m: m, jobs: apiclient.NewJobs(c.API)}
	list, err := jobclient.Unfinished(ctx, c.API, name)
	if err != nil {
		return false, fmt.Errorf("volume %s does not exist, but a job may be about to create it: list the jobs: %w", name, err)
	}
	for i := range list {
		job := &list[i]
		if (job.Kind == openapi.JobCreate || job.Kind == openapi.JobClone) && job.Request.Volume == name {
			if err := o.replace(ctx, job); err != nil && !openapi.IsProblem(err, openapi.ProblemNotFound) {
				return false, fmt.Errorf("end job %s, which would create volume %s: %w", job.JobID, name, err)
			}
			return true, nil
		}
	}
	return false, nil
}

func (o *caller) creates() bool {
	return o.request.Kind == openapi.JobCreate || o.request.Kind == openapi.JobClone
}

func (o *caller) load(ctx context.Context) (err error) {
	if o.creates() {
		return nil
	}
	if o.record, err = o.Find(ctx, o.request.Volume); err == nil {
		o.request.Volume = o.record.VolumeID
	}
	return err
}

// settle deals with one earlier job. It returns the job if the operation joins that job.
func (o *caller) settle(ctx context.Context, id string) (joined *openapi.Job, _ error) {
	// A list may be out of date. A rollback that had ended before the operation began says nothing about the disk.
	job, err := o.jobs.Get(ctx, id)
	if err != nil || apiclient.JobEnded(job) {
		return nil, err
	}
	if o.stanceOn(job) == awaits {
		earlier := job
		job, err = o.follower().Until(ctx, id, func(now *openapi.Job) bool { return o.stanceOn(now) != awaits })
		if err != nil {
			o.sayFate(earlier, job)
			return nil, err
		}
	}
	switch {
	case job.State == openapi.JobDone && o.joins(job):
		return job, nil
	case !apiclient.JobEnded(job) && o.stanceOn(job) == replaces:
		return nil, o.replace(ctx, job)
	case job.NeedsOwner && job.Kind != openapi.JobCheck && o.joins(job):
		return job, nil
	}
	return nil, nil //nolint:nilnil // the operation remains to be done
}

// stanceOn decides what an operation does about an unfinished job.
//
// A job outlives its owner, and its next owner repeats it. An operation that simply went ahead could therefore be
// undone seconds later: a deleted snapshot is taken again, or a deleted volume is created again. But an operation
// that always waited would hang behind a move of hours, or behind a job that nobody can take. The first row applies:
//
//	operation      earlier job                          stance    why
//	check          any other work                       passes    a check changes nothing
//	any            a command's, and nobody can take it  replaces  it would stay in the way for ever
//	same, delete   a command's, killed on this host     replaces  no need to wait until its claim expires
//	move back      the move, unless a command runs it   replaces  its next owner would move again
//	delete         create or clone                      replaces  its next owner would create the volume again
//	delete         one that yields, or a follow         replaces  its result would be deleted anyway
//	any            one that nobody can take             passes    a wait would not end; see settle
//	check          the same check                       passes    each check reads for itself
//	recover        another kind, which is waiting       passes    it may be waiting for the recovery
//	any            the same work, or what it undoes     awaits    the job does the work, or would redo its own
//	delete         one that needs an idle volume        passes    the deletion is refused if the job has a lock
//	any            a slow one, or a living command's    passes    it runs beside, or the operation is refused
//	any            any other                            awaits    it ends within seconds
//
// The rows that replace precede the row for jobs without a taker, or a dead command's lock would stay. That row
// precedes those that await, or a repeated command would wait for itself.
func (o *caller) stanceOn(job *openapi.Job) stance {
	kind, same := o.request.Kind, o.repeats(job)
	byCommand := job.State == openapi.JobRunning && apicall.OwnerOf(job).Role == apicall.RoleCommand
	killed := byCommand && o.wasKilledHere(job)
	switch {
	case kind == openapi.JobCheck && !same: // a check changes nothing
		return passes
	case job.Request.ByCaller && len(job.Volumes) == 1 && (job.NeedsOwner || killed && (same || kind == openapi.JobDelete)):
		return replaces
	case o.movesBack(job) && (killed || !byCommand):
		return replaces
	case kind == openapi.JobDelete && (job.Kind == openapi.JobCreate || job.Kind == openapi.JobClone): // its next owner would create the volume again
		return replaces
	case kind == openapi.JobDelete && apicall.YieldsToDeletion(&o.record, job):
		return replaces
	case kind == openapi.JobDelete && job.Kind == openapi.JobFollow: // a standby gets one such job after another
		return replaces
	case job.NeedsOwner, kind == openapi.JobCheck:
		return passes
	case kind == openapi.JobRecover && !same && job.State == openapi.JobWaiting: // that job may need the recovery
		return passes
	case same, o.deletesSnapshotOf(job), o.undoesGrow(job):
		return awaits
	case kind == openapi.JobDelete && !jobkind.Of(job.Kind).Served, jobkind.Of(job.Kind).Slow, byCommand && !killed:
		return passes
	}
	return awaits
}

// repeats reports whether the operation asks for the same work as a job.
func (o *caller) repeats(job *openapi.Job) bool {
	if len(job.Volumes) != 1 {
		return false
	}
	mine, other := o.request, job.Request
	other.Volume, other.ByCaller, other.DeadlineSeconds, other.BytesPerSecond, other.WithSnapshots = mine.Volume, false, 0, mine.BytesPerSecond, mine.WithSnapshots
	if mine.Store == "" { // the server has recorded its default
		other.Store = ""
	}
	if mine.Snapshot == job.Volumes[0].SnapshotID {
		other.Snapshot = mine.Snapshot
	}
	return reflect.DeepEqual(mine, other)
}

// joins reports whether a job that was unfinished when the operation began does the operation.
// An earlier snapshot may lack writes, and of two clients that create a volume, only one may succeed.
func (o *caller) joins(job *openapi.Job) bool {
	return o.repeats(job) && job.Kind != openapi.JobSnapshot && (!o.creates() || job.Request.ByCaller && job.Attempts > 1)
}

// deletesSnapshotOf reports whether the operation deletes a snapshot that a job takes. That job's next owner would take it again.
func (o *caller) deletesSnapshotOf(job *openapi.Job) bool {
	return o.request.Kind == openapi.JobDeleteSnapshot && job.Kind == openapi.JobSnapshot &&
		slices.ContainsFunc(job.Volumes, func(v openapi.JobVolume) bool {
			return v.Snapshot == o.request.Snapshot || v.SnapshotID == o.request.Snapshot
		})
}

// undoesGrow reports whether the operation may shrink a disk that a job grows. That job's next owner would grow it again.
func (o *caller) undoesGrow(job *openapi.Job) bool {
	return job.Kind == openapi.JobGrow && (o.request.Kind == openapi.JobShrink || o.request.Kind == openapi.JobRollback)
}

// movesBack reports whether the operation calls a job's move off. That job's next owner would begin the move again.
func (o *caller) movesBack(job *openapi.Job) bool {
	stores := o.record.Stores
	return o.request.Kind == openapi.JobMove && job.Kind == openapi.JobMove && job.Request.Store != o.request.Store &&
		len(stores) > 0 && stores[0].URL == o.request.Store
}

// wasKilledHere reports whether a job's owner was a command on this host that no longer runs.
func (o *caller) wasKilledHere(job *openapi.Job) bool {
	p := apicall.OwnerOf(job)
	return p.PID > 0 && p.Host == o.Hostname && errors.Is(syscall.Kill(p.PID, 0), syscall.ESRCH)
}

// yieldTime is how long an agent may need to learn that its job has ended, and to close the volume.
const yieldTime = 20 * time.Second

// replace abandons a job. The operation then finds the volume as after an interrupted command without a job.
func (o *caller) replace(ctx context.Context, job *openapi.Job) error {
	ended, err := jobclient.Abandon(ctx, o.API, job.JobID)
	if !ended {
		return err
	}
	o.say(fmt.Sprintf("job %s (%s) was unfinished, and this command has ended it", job.JobID, job.Kind))
	if job.State != openapi.JobRunning || apicall.OwnerOf(job).Role != apicall.RoleAgent {
		return nil
	}
	for begun := time.Now(); err == nil && time.Since(begun) < yieldTime; err = wait.Sleep(ctx, pollTime) {
		if v, err := o.Find(ctx, o.request.Volume); err != nil || v.Log.Writer == nil || !v.Log.Writer.Recovering {
			return err
		}
	}
	return err
}

// follower returns a follower that shows a job's progress as the operation's feedback.
func (o *caller) follower() jobclient.Follower {
	var shown feedback.Step
	show := func(now *openapi.Job) {
		p := progressOf(now)
		if shown == "" {
			o.say(fmt.Sprintf("job %s (%s) of volume %s has not ended; waiting for it. "+
				"`graven job cancel %[1]s --abandon` ends it", now.JobID, now.Kind, now.Volume))
		} else if shown != p.Step {
			o.Feedback.End(shown)
		}
		shown = p.Step
		o.Feedback.Report(p)
	}
	waited := func(*openapi.Job) {
		if shown != "" {
			o.Feedback.End(shown)
		}
		shown = ""
	}
	return jobclient.Follower{API: o.API, Run: o.m.RunJob, Show: show, Waited: waited}
}

func progressOf(job *openapi.Job) feedback.Progress {
	switch at := job.Progress; {
	case job.State == openapi.JobWaiting:
		return feedback.Progress{Step: feedback.Wait, Text: "the job waits for " + printable(job.WaitsFor)}
	case at == nil:
		return feedback.Progress{Step: feedback.Wait, Text: "the job's owner is " + printable(job.Owner)}
	default:
		return feedback.Progress{Step: feedback.Step(at.Step), Text: printable(at.Text), Done: at.Done, Left: max(0, at.Total-at.Done)}
	}
}

// printable replaces the control characters in a text that another client has reported.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) {
			return ' '
		}
		return r
	}, text)
}
