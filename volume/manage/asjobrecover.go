package manage

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/gateway"
	"github.com/gravenio/graven/volume/internal/feedback"
)

// asJobs recovers the volume in two jobs: a report, and its confirmation. The caller is asked between
// them, while the volume is not locked. If the report is no job, one open does all.
func (r *recovery) asJobs(ctx context.Context, m *Manager) error {
	told := &lossReview{notify: r.Feedback.Notify}
	r.Feedback.Notify = told.hear
	report, loss, err := r.report(ctx, m)
	if report == nil || err != nil {
		return err
	}
	v := report.Volumes[0]
	if err := r.ask(ctx, v.Name, loss); err != nil {
		return err
	}
	told.accept(loss)
	return m.do(ctx, r.Cluster, operation{
		request: openapi.JobRequest{Kind: openapi.JobRecover, Volume: v.VolumeID, Confirms: report.JobID, NewLog: r.o.NewLog},
		work: func(ctx context.Context, _ *openapi.Job) (*openapi.JobResult, error) {
			err := r.run(ctx, func(ctx context.Context, name string, loss gateway.Loss) error {
				if told.isAccepted(loss) {
					return nil
				}
				err := r.ask(ctx, name, loss)
				if err == nil {
					told.accept(loss)
				}
				return err
			})
			result := &openapi.JobResult{Changed: r.result.Changed}
			if result.Changed {
				result.Losses = told.words()
			}
			return result, err
		},
		adopt: func(_ context.Context, job *openapi.Job) error {
			r.result = RecoverResult{Result: Result{v.Name, v.VolumeID, r.Feedback.Warnings()}, Changed: job.Result.Changed}
			return nil
		},
	})
}

var errOnlyReported = errors.New("the loss is only reported")

// report returns the job that has found a loss. Without such a job, the recovery is complete.
func (r *recovery) report(ctx context.Context, m *Manager) (report *openapi.Job, loss gateway.Loss, err error) {
	err = m.do(ctx, r.Cluster, operation{
		request: openapi.JobRequest{Kind: openapi.JobRecover, Volume: r.name},
		work: func(ctx context.Context, job *openapi.Job) (*openapi.JobResult, error) {
			if job == nil {
				return nil, r.run(ctx, r.ask)
			}
			r.name = job.Volumes[0].VolumeID
			var found atomic.Pointer[gateway.Loss]
			err := r.run(ctx, func(_ context.Context, _ string, loss gateway.Loss) error {
				found.Store(&loss)
				return errOnlyReported
			})
			if found.Load() == nil || ctx.Err() != nil {
				return &openapi.JobResult{}, err
			}
			report, loss = job, *found.Load()
			return &openapi.JobResult{Losses: []string{wordFor(loss)}}, nil
		},
		adopt: func(ctx context.Context, _ *openapi.Job) error { return r.run(ctx, r.ask) }, // the caller has not seen that job's notices
	})
	return report, loss, err
}

// lossReview remembers how a recovery has described its losses. The second job finds the losses
// again, and the caller is told and asked only about those that differ.
type lossReview struct {
	notify func(feedback.Notice) // may be nil

	mu       sync.Mutex
	texts    []string
	accepted []gateway.Loss
	grown    bool // since the caller has last accepted a loss
}

func (d *lossReview) hear(n feedback.Notice) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if n.Level == feedback.Info {
		if slices.Contains(d.texts, n.Text) {
			return
		}
		d.texts, d.grown = append(d.texts, n.Text), true
	}
	if d.notify != nil {
		d.notify(n)
	}
}

func (d *lossReview) accept(loss gateway.Loss) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.accepted, d.grown = append(d.accepted, loss), false
}

func (d *lossReview) isAccepted(loss gateway.Loss) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return !d.grown && slices.Contains(d.accepted, loss)
}

// words returns the accepted losses as the result of a job has them.
func (d *lossReview) words() (all []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, loss := range d.accepted {
		if word := wordFor(loss); !slices.Contains(all, word) {
			all = append(all, word)
		}
	}
	return all
}
