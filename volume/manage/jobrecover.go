package manage

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/gateway"
	"github.com/gravenio/graven/volume/internal/feedback"
	"github.com/gravenio/graven/volume/manage/internal/owner"
)

// The losses in the result of a job.
const (
	lossOfWrites = "writes"
	lossOfLog    = "log"
)

func wordFor(loss gateway.Loss) string {
	if loss == gateway.LosesLog {
		return lossOfLog
	}
	return lossOfWrites
}

// consent decides which losses the job recover accepts. A recovery describes each loss in notices
// before it asks. The job accepts a loss only if the job that it confirms has the same notices.
type consent struct {
	first *openapi.Job // nil if the job only reports

	mu       sync.Mutex
	said     []openapi.JobNotice // since the last question
	logLost  bool                // the loss of the log, or of its replicas, has been accepted
	losses   []string            // that were asked for
	declined bool
}

func (c *consent) hear(n feedback.Notice) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if n.Level == feedback.Info {
		c.said = append(c.said, owner.NoticeOf(n))
	}
}

// confirm is the callback of a strict gateway.Recovery.
func (c *consent) confirm(_ context.Context, name string, loss gateway.Loss) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	said, word := c.said, wordFor(loss)
	c.said = nil
	if loss == gateway.LosesUnstored && c.logLost { // these are the writes that only the log had
		return nil
	}
	if !slices.Contains(c.losses, word) {
		c.losses = append(c.losses, word)
	}
	if c.first == nil || slices.ContainsFunc(said, func(n openapi.JobNotice) bool { return !slices.Contains(c.first.Notices, n) }) {
		c.declined = true
		return fmt.Errorf("the recovery of volume %s would lose data that was not confirmed", name)
	}
	c.logLost = true
	return nil
}

// recover reports what a recovery would lose, or accepts the losses that an earlier job has reported.
func (j *job) recover(ctx context.Context) (*openapi.JobResult, error) {
	first, err := j.confirmed(ctx)
	if err != nil {
		return nil, err
	}
	resumes := j.again() && first != nil && len(first.Result.Losses) > 0
	v, err := j.Find(ctx, j.volume.VolumeID)
	if err != nil {
		return nil, err
	}
	replaced := resumes && slices.Contains(first.Result.Losses, lossOfLog) && v.Log.CreatedAt.After(j.Job.CreatedAt) // by an earlier owner
	agreed := &consent{first: first, logLost: replaced}
	c := j.begin()
	c.Feedback.Notify = func(n feedback.Notice) { agreed.hear(n); j.notify(n) }
	attempt := func(newLog bool) (changed bool, err error) {
		r := &gateway.Recovery{NewLog: newLog, Zone: time.UTC, Strict: true, Confirm: agreed.confirm}
		err = c.Use(ctx, j.volume.VolumeID, gateway.Options{Mode: gateway.Rewrite, Recovery: r}, func(g *gateway.Gateway) error {
			return g.Close(context.WithoutCancel(ctx))
		})
		return r.Changed(), err
	}
	if !j.request.NewLog {
		openIfUnused(ctx, c, j.volume.VolumeID)
	}
	// A report first looks for a replica, since an open would wait for lost replicas endlessly.
	changed, err := attempt(j.request.NewLog || first == nil)
	if (resumes || first == nil) && errors.Is(err, gateway.ErrReplicaLeft) { // if it resumes, an earlier owner has replaced the log
		changed, err = attempt(false)
	}
	agreed.mu.Lock()
	defer agreed.mu.Unlock()
	switch {
	case agreed.declined && first == nil:
	case agreed.declined:
		return nil, fault.WithHint(losesDataf("volume %s was not recovered: it would lose more than job %s has reported", j.volume.Name, first.JobID),
			"start recover without confirms and new_log to see that loss, and confirm the new job")
	case err != nil:
		return nil, err
	case resumes:
		changed, agreed.losses = true, first.Result.Losses
	}
	return &openapi.JobResult{Warnings: c.Feedback.Warnings(), Losses: agreed.losses, Changed: changed}, nil
}

// confirmed returns the job that this job confirms, or nil.
func (j *job) confirmed(ctx context.Context) (*openapi.Job, error) {
	if j.request.Confirms == "" {
		return nil, nil //nolint:nilnil // the job only reports
	}
	first, err := apiclient.NewJobs(j.cluster.API).Get(ctx, j.request.Confirms)
	switch {
	case err != nil:
		return nil, err
	case first.Kind != openapi.JobRecover || first.State != openapi.JobDone || first.Result == nil || first.Request.Confirms != "" ||
		len(first.Volumes) == 0 || first.Volumes[0].VolumeID != j.volume.VolumeID:
		return nil, fault.Invalidf("confirms is %s: must name a job recover of volume %s that has reported its losses", first.JobID, j.volume.Name)
	case slices.Contains(first.Result.Losses, lossOfLog) && !j.request.NewLog:
		return nil, fault.Invalidf("new_log is missing: job %s has found no replica of the log of volume %s, so only a new log recovers the volume", first.JobID, j.volume.Name)
	}
	return first, nil
}
