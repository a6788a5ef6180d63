package backupcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/recovery"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
	"github.com/gravenio/graven/volume/manage/jobclient"
)

const (
	// restoresAtOnce is above what three agents run, and so keeps them busy.
	restoresAtOnce = 16
	// The restores themselves can make a pool slow for a while, and such a pool gets no new log. So a volume without a
	// place is tried again, until no job has copied data for placeTime.
	placeTime, placePause = 90 * time.Second, 5 * time.Second
	// holdTime is how long the command tries to hold its backups, or to release them.
	holdTime = 30 * time.Second
)

// overall is the one progress bar of many jobs.
type overall struct {
	app  *ui.App
	show func(manage.Progress)

	mu         sync.Mutex
	done       map[*item]int64
	waits      map[*item]string
	said       map[string]bool
	total      int64
	ended, all int
	hasBegun   bool
	advanced   time.Time // when a job has last copied data
}

// awaitsPlace reports whether a volume without a place should be tried again.
func (o *overall) awaitsPlace(it *item, refusal string) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.waits[it] = "waiting for a place: " + refusal
	o.draw()
	return time.Since(o.advanced) < placeTime
}

// awaitsTarget reports whether any job has reached the target. If none has, the agents may never reach it.
func (o *overall) awaitsTarget(it *item, target string) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.hasBegun {
		o.waits[it] = "waiting for target " + target
		o.draw()
	}
	return o.hasBegun
}

func (o *overall) hasCopiedNothing(it *item) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.done[it] == 0
}

// note shows a job's progress and its warnings.
func (o *overall) note(it *item, job *openapi.Job) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, n := range job.Notices {
		if n.Level != "note" && !o.said[n.Text] && (n.Level == "warning" || it.InPlace) {
			o.said[n.Text] = true
			o.show(manage.Progress{Step: manage.StepBackup, Ended: true})
			ui.Note(o.app.Err, "%s: %s", strings.Replace(n.Level, "info", "note", 1), ui.Printable(n.Text))
		}
	}
	delete(o.waits, it)
	o.hasBegun = o.hasBegun || job.State == openapi.JobDone
	if p := job.Progress; p != nil && p.Total > 0 {
		o.hasBegun = true
		if done := int64(float64(it.Backup.DataBytes) * float64(p.Done) / float64(p.Total)); done > o.done[it] {
			o.done[it], o.advanced = done, time.Now()
		}
	}
	if p := job.Progress; p != nil && strings.HasPrefix(p.Text, "waiting") {
		o.waits[it] = p.Text
	}
	o.draw()
}

func (o *overall) end(it *item) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.done[it], o.ended = it.Backup.DataBytes, o.ended+1
	delete(o.waits, it)
	o.draw()
}

func (o *overall) draw() {
	var done int64
	for _, n := range o.done {
		done += n
	}
	text := fmt.Sprintf("%d of %d volumes, %s of %s", o.ended, o.all, words.Size(done), words.Size(o.total))
	if len(o.waits) > 0 {
		cause := slices.Min(slices.Collect(maps.Values(o.waits)))
		if !o.said[cause] && !ui.IsTerminal(o.app.Err) {
			o.said[cause] = true
			ui.Note(o.app.Err, "note: %s", ui.Printable(cause))
		}
		text += "; " + ui.Printable(cause)
	}
	o.show(manage.Progress{Step: manage.StepBackup, Text: text, Done: done, Left: max(0, o.total-done)})
}

// runJobs restores the planned volumes. It fails only if it is interrupted.
func (r *restoreOfMany) runJobs(ctx context.Context) error {
	m, err := r.manager()
	if err != nil {
		return err
	}
	o := &overall{
		app: r.App, show: r.ProgressLines(), advanced: time.Now(),
		done: map[*item]int64{}, waits: map[*item]string{}, said: map[string]bool{},
	}
	var todo []*item
	for _, it := range r.planned.items {
		if it.isPlanned() {
			todo, o.all, o.total = append(todo, it), o.all+1, o.total+it.Backup.DataBytes
		}
	}
	// A guest's jobs follow each other closely, so that its policy finds no moment between them.
	slices.SortStableFunc(todo, func(a, b *item) int { return cmp.Compare(a.Group, b.Group) })
	guests := guestsOf(r.planned.items)
	var running errgroup.Group
	running.SetLimit(restoresAtOnce)
	for _, it := range todo {
		running.Go(func() error {
			if err := r.restore(ctx, m.WithFeedback(nil, nil), it, o); err != nil {
				it.fail(err)
			}
			if g := guests[it.Group]; g != nil && g.left.Add(-1) == 0 && ctx.Err() == nil {
				r.undoParts(ctx, m.WithFeedback(nil, nil), g.items)
			}
			o.end(it)
			return nil
		})
	}
	_ = running.Wait() // the items have the errors
	if o.show(manage.Progress{Step: manage.StepBackup, Ended: true}); ctx.Err() != nil {
		return fault.WithHint(context.Cause(ctx), "the jobs that have begun go on; %s", r.howToRepeat())
	}
	r.nameTornGuests(ctx, m)
	if !slices.ContainsFunc(r.planned.items, func(it *item) bool { return it.State == openapi.VerdictFailed }) {
		r.hold(ctx, false)
	}
	return nil
}

// hold keeps the plan's backups from expiring, or releases them. A repetition after a failure needs all of them: it
// knows a restored volume by its backup. A host without the target's file does without holds.
func (r *restoreOfMany) hold(ctx context.Context, holds bool) {
	ids := map[string]string{}
	for _, it := range r.planned.items {
		if holds && it.Backup.BackupID != "" {
			ids[it.Series] = it.Backup.BackupID
		}
	}
	for _, it := range slices.Concat(r.planned.items, r.planned.skipped) { // a copy may have got its origin's name
		if !holds && it.Backup.BackupID != "" && it.Reason != recovery.NotChosen {
			ids[it.Series] = ""
		}
	}
	limited, cancel := context.WithTimeout(ctx, holdTime)
	defer cancel()
	m, err := r.withFile(limited)
	if m != nil {
		err = cmp.Or(m.WithFeedback(nil, nil).HoldBackups(limited, r.target, ids), limited.Err())
	}
	switch {
	case err == nil, ctx.Err() != nil:
	case holds:
		ui.Note(r.Err, "warning: a policy may delete a planned backup before its job begins: %v", err)
	default:
		ui.Note(r.Err, "warning: the restored backups may not expire for a week: %v", err)
	}
}

func (r *restoreOfMany) restore(ctx context.Context, m *manage.Manager, it *item, o *overall) error {
	job, err := r.runJob(ctx, m, it, o)
	for isFirst := true; err != nil; isFirst = false {
		if openapi.IsProblem(err, openapi.ProblemNoPlacement) {
			if !o.awaitsPlace(it, withoutJob(err, job).Error()) || wait.Sleep(ctx, placePause) != nil {
				break
			}
		} else if !hasFailedByItself(job) || !r.awaitTarget(ctx, it, o, isFirst) {
			break
		}
		it.JobID = ""
		job, err = r.runJob(ctx, m, it, o)
	}
	goesOn := it.JobID != "" && (job == nil || !apiclient.JobEnded(job))
	if err != nil && goesOn && it.InPlace && ctx.Err() == nil {
		return r.giveUp(ctx, it, err)
	}
	if err != nil {
		return withoutJob(err, job)
	}
	if it.State = restored; job.Result != nil && len(job.Result.Lost) > 0 {
		it.State, it.Lost = openapi.VerdictDamaged, job.Result.Lost
		it.Error = "the backup is damaged, and the rest was restored"
	}
	return nil
}

// hasFailedByItself is false for a job that a user has cancelled or abandoned.
func hasFailedByItself(job *openapi.Job) bool {
	return job != nil && job.State == openapi.JobFailed &&
		cmp.Or(job.Problem, &openapi.Problem{}).Type != openapi.ProblemOutcomeUnknown
}

// awaitTarget reports whether an unavailable target has returned. A job waits for its target only once it has begun.
// To the user, the whole restore has begun with its first job, so the later jobs must not fail at their start.
// A short outage can end before this looks, so a first job that has copied nothing is always tried again.
func (r *restoreOfMany) awaitTarget(ctx context.Context, it *item, o *overall, isFirst bool) bool {
	for wasAway := isFirst && o.hasCopiedNothing(it); ; wasAway = true {
		_, err := r.listByAgent(ctx, manage.SnapshotName{Volume: it.Series})
		if err == nil {
			return wasAway
		}
		if !o.awaitsTarget(it, r.target) || wait.Sleep(ctx, placePause) != nil {
			return false
		}
	}
}

func (r *restoreOfMany) runJob(ctx context.Context, m *manage.Manager, it *item, o *overall) (*openapi.Job, error) {
	if it.JobID == "" {
		if err := r.startRestore(ctx, it); err != nil {
			return nil, err
		}
	}
	f := jobclient.Follower{API: r.api, Run: m.RunJob, Show: func(job *openapi.Job) { o.note(it, job) }}
	job, err := f.Follow(ctx, it.JobID, nil)
	if job != nil {
		o.note(it, job)
	}
	return job, err
}

// withoutJob returns the cause alone, which many volumes may have in common.
func withoutJob(err error, job *openapi.Job) error {
	if job != nil && job.Problem != nil {
		return errors.New(job.Problem.Detail)
	}
	return err
}

// startRestore takes the job of a policy that has begun the same standby.
func (r *restoreOfMany) startRestore(ctx context.Context, it *item) error {
	request := r.request
	if it.InPlace {
		request = openapi.JobRequest{Kind: openapi.JobRestoreInPlace, SkipDamage: request.SkipDamage}
	} else if len(it.Policies) > 0 && (request.Standby || !r.namesPolicies()) {
		request.Policies, request.Together = it.Policies, cmp.Or(it.Together, request.Together)
	}
	// A rehearsal writes nothing to the target.
	if request.KeepSeries = it.KeepSeries; r.want.TakeOver || !slices.Contains(request.Without, "policy") {
		request.EndsUntil = it.EndsUntil
	}
	if !r.want.TakeOver {
		ctx = apiclient.Optional(ctx, "keep_series", "ends_until")
	}
	if it.WithoutGroup {
		request.Without = append(slices.Clone(request.Without), "together")
	}
	request.Target, request.Volume, request.Backup = r.target, it.Volume, it.Backup.Series+"@"+it.Backup.BackupID
	job, err := r.start(ctx, request)
	if p, ok := errors.AsType[*openapi.ProblemError](err); ok && p.Problem.Type == openapi.ProblemJobConflict {
		other, _ := apiclient.NewJobs(r.api).Get(ctx, p.Problem.JobID) // or else the conflict is the error
		if other != nil && doesTheSame(other, &request) {
			job = other
		}
	}
	if job == nil {
		return err
	}
	it.JobID = job.JobID
	return nil
}

// doesTheSame accepts any backup of the series for a standby, which goes on to the newest by itself.
func doesTheSame(job *openapi.Job, r *openapi.JobRequest) bool {
	series, _, _ := strings.Cut(r.Backup, "@")
	isSameDisk := job.Request.Backup == r.Backup || (r.Standby && strings.HasPrefix(job.Request.Backup, series))
	return job.Kind == r.Kind && job.Request.Standby == r.Standby && isSameDisk
}
