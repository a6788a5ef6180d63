package owner

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/volumes/jobkind"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
)

const (
	// pollSeconds is how long a server holds the request for a job. Many proxies end a request that
	// is not answered for 30 s. An owner that leaves jobs out asks again after briefSeconds.
	pollSeconds  = 20
	briefSeconds = 1
	// skipTime is how long an owner leaves a job that it has given back to other owners.
	skipTime = time.Second
	maxSkips = 256
	// troublePause follows a request without an answer, or an early answer without a job, as
	// servers give that are about to stop.
	troublePause = time.Second
	// refusedPause follows a refusal, such as that of a server without jobs.
	refusedPause = 20 * time.Second
	// targetsPoll is how often an agent looks for new and removed backup targets.
	targetsPoll = 2 * time.Second
)

// Lane is a group of kinds with a limit of its own, so that long jobs can't keep short jobs waiting.
type Lane struct {
	Kinds []string
	Slots int // how many jobs run at a time
}

// Loop takes jobs for an agent or a gateway.
type Loop struct {
	API *openapi.ClientWithResponses
	// Request says who the owner is. The loop sets the claim's ID, the kinds and the waiting.
	Request openapi.ClaimJobRequest
	Lanes   []Lane
	Work    Work
	Logger  *slog.Logger
	// Targets, unless nil, returns the sorted names of the owner's backup targets, and their errors. Each runs up to
	// TargetSlots jobs at a time, so that a stalled target does not fill its lane.
	Targets     func() ([]string, []openapi.TargetError)
	TargetSlots int

	mu      sync.Mutex
	running map[string]int       // by kind
	using   map[string]int       // by target
	skips   map[string]time.Time // by job, until when; at most maxSkips
	freed   wait.Signal
}

// Run takes jobs until ctx ends. It then gives its jobs back, and returns when their work has ended.
func (l *Loop) Run(ctx context.Context) {
	l.running, l.skips, l.freed = map[string]int{}, map[string]time.Time{}, wait.NewSignal()
	l.using = map[string]int{}
	var jobs sync.WaitGroup
	defer jobs.Wait()
	for id := uuid.NewString(); ctx.Err() == nil; { // the ID stays until it has a job: an answer may have been lost
		begun, r := time.Now(), l.request(id)
		c, err := l.poll(ctx, r)
		switch {
		case c != nil:
			id = uuid.NewString()
			l.count(c.Job, 1)
			jobs.Go(func() { l.do(ctx, c) })
		case ctx.Err() != nil, errors.Is(err, errFreed):
		case err != nil:
			l.Logger.Debug("the control plane has no jobs for this process; asking again", "err", err)
			pause := troublePause
			if isRefusal(err) && !openapi.IsProblem(err, openapi.ProblemJobsUnavailable) && !openapi.IsProblem(err, openapi.ProblemUnauthenticated) {
				pause = refusedPause
			}
			_ = wait.Sleep(ctx, pause)
		case r.Busy:
			l.awaitSlot(ctx, troublePause-time.Since(begun))
		default:
			_ = wait.Sleep(ctx, troublePause-time.Since(begun))
		}
	}
}

// request returns the next request for a job. An owner without a free slot names all its kinds.
func (l *Loop) request(id string) *openapi.ClaimJobRequest {
	l.mu.Lock()
	defer l.mu.Unlock()
	select {
	case <-l.freed:
	default:
	}
	r := l.Request
	r.ClaimID, r.WaitSeconds = id, pollSeconds
	if l.Targets != nil {
		r.Targets, r.TargetErrors = l.Targets()
		isFree := func(name string) bool { return l.using[name] < l.TargetSlots }
		r.BusyTargets = slices.DeleteFunc(slices.Clone(r.Targets), isFree)
	}
	var all []string
	for _, lane := range l.Lanes {
		used := 0
		for _, kind := range lane.Kinds {
			used += l.running[kind]
		}
		if all = append(all, lane.Kinds...); used < lane.Slots {
			r.Kinds = append(r.Kinds, lane.Kinds...)
		}
	}
	maps.DeleteFunc(l.skips, func(_ string, until time.Time) bool { return time.Now().After(until) })
	switch r.Skip = slices.Collect(maps.Keys(l.skips)); {
	case len(r.Kinds) == 0:
		r.Kinds, r.Busy = all, true
	case len(r.Kinds) < len(all), len(r.Skip) > 0, len(r.BusyTargets) > 0:
		r.WaitSeconds = briefSeconds
	}
	return &r
}

var errFreed = errors.New("a job has ended, or the targets have changed")

// poll sends a request. It ends a request that leaves kinds out when a job ends, so that the free
// slot is used at once. If a server has just granted a job, the next request gets that job.
// It also ends a request whose targets are out of date.
func (l *Loop) poll(ctx context.Context, r *openapi.ClaimJobRequest) (*Claim, error) {
	leavesOut := r.Busy || r.WaitSeconds != pollSeconds
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	stop := wait.Background(ctx, func(ctx context.Context) {
		if leavesOut && l.awaitSlot(ctx, time.Hour) {
			end(errFreed)
		}
	}, func(ctx context.Context) {
		for l.Targets != nil && wait.Sleep(ctx, targetsPoll) == nil {
			names, failures := l.Targets()
			if !slices.Equal(names, r.Targets) || !slices.Equal(failures, r.TargetErrors) {
				end(errFreed)
			}
		}
	})
	c, err := claim(ctx, l.API, r)
	if stop(); c == nil && ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	return c, err
}

// awaitSlot reports whether a job has ended within a time.
func (l *Loop) awaitSlot(ctx context.Context, most time.Duration) bool {
	select {
	case <-l.freed:
		return true
	case <-time.After(most):
	case <-ctx.Done():
	}
	return false
}

func (l *Loop) count(job *openapi.Job, n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if job.Cancelling {
		l.running[jobkind.Undo] += n
	} else {
		l.running[string(job.Kind)] += n
	}
	if l.using[job.Request.Target] += n; l.using[job.Request.Target] == 0 {
		delete(l.using, job.Request.Target)
	}
	if n < 0 {
		l.freed.Notify()
	}
}

func (l *Loop) do(ctx context.Context, c *Claim) {
	defer l.count(c.Job, -1)
	log := l.Logger.With("job", c.Job.JobID, "kind", c.Job.Kind, "volume", c.Job.Volume)
	job, err := c.run(ctx, func(ctx context.Context, c *Claim) (*openapi.JobResult, error) {
		result, err := l.Work(ctx, c)
		if v, ok := errors.AsType[*verdict](err); ok && v.state == openapi.JobWaiting {
			l.skip(ctx, c.Job.JobID, c.backoff(err))
		}
		return result, err
	})
	switch {
	case job == nil:
		log.Info("the job's outcome was not recorded; its next owner repeats the job", "err", err)
	case job.State == openapi.JobWaiting:
		log.Debug("the job was given back", "err", err)
	case job.State == openapi.JobFailed:
		log.Info("the job has failed", "err", err)
	default:
		log.Info("the job has ended", "state", job.State)
	}
}

// skip leaves a job that is about to be given back to other owners. It first keeps the job for a
// moment, because a request that is under way can get the job again at once.
func (l *Loop) skip(ctx context.Context, job string, backoff time.Duration) {
	_ = wait.Sleep(ctx, retryPause)
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.skips) < maxSkips {
		l.skips[job] = time.Now().Add(backoff + skipTime)
	}
}
