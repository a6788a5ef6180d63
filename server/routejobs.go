package server

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
)

// The routes of volumes and snapshots have two kinds of callers. Users want the whole change, which takes
// a job. The owners of jobs, and commands, want one step, and do the rest themselves. Programs of 0.9.0
// don't say which they are, and take any 2xx for "done". So a request that does not ask for a job keeps
// the answers of 0.9.0, and gets a job where that adds to them.

// preference is what a request's headers say about jobs.
type preference struct {
	step  bool          // the caller wants no job
	waits bool          // the caller has named a wait, so it knows that 202 means "not done yet"
	wait  time.Duration // for the job's end
	key   string        // Idempotency-Key
	etags *string       // If-Match
}

func preferenceOf(h http.Header) preference {
	text := strings.Join(h.Values("Prefer"), ",")
	p := preference{
		step:  h.Get(jobHeader) != "" || strings.Contains(text, apicall.PreferStep),
		waits: preferredWait(&text, -1) >= 0, wait: preferredWait(&text, defaultJobWait), key: h.Get(idempotencyHeader),
	}
	if len(h.Values(ifMatchHeader)) > 0 {
		p.etags = new(h.Get(ifMatchHeader))
	}
	return p
}

type preferenceKey struct{}

// preferenceIn returns the preference of a request that has passed withPreference.
func preferenceIn(ctx context.Context) preference {
	if p, ok := ctx.Value(preferenceKey{}).(preference); ok {
		return p
	}
	return preference{step: true}
}

// withJobs prepares a route that may create a job.
func (s *Server) withJobs(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		joinLines(r.Header, "Prefer")
		p := preferenceOf(r.Header)
		if p.waits {
			s.confirmWait(w, p.wait)
		}
		withPreference(next)(w, r)
	}
}

// withPreference passes the headers to an operation whose released signature lacks them.
func withPreference(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		next(w, r.WithContext(context.WithValue(r.Context(), preferenceKey{}, preferenceOf(r.Header))))
	}
}

func (s *Server) confirmWait(w http.ResponseWriter, wait time.Duration) {
	w.Header().Set("Preference-Applied", "wait="+strconv.Itoa(int(min(wait, s.o.WriteTimeout/2)/time.Second)))
}

// unfinishedJobError answers a request with 202 and its job.
type unfinishedJobError struct{ job *store.Job }

func (e *unfinishedJobError) Error() string { return "job " + e.job.JobID + " has not ended" }

// acceptOrFail answers a request whose handler has no result.
func (s *Server) acceptOrFail(w http.ResponseWriter, r *http.Request, err error) {
	unfinished, ok := errors.AsType[*unfinishedJobError](err)
	if !ok {
		s.fail(w, r, err)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Location", jobsPath+"/"+unfinished.job.JobID)
	w.WriteHeader(http.StatusAccepted)
	_ = json.NewEncoder(w).Encode(job(unfinished.job)) // An error means that the client has disconnected.
}

// runJob creates a route's job, and returns it if it is done within the preferred time.
func (s *Server) runJob(ctx context.Context, p preference, b openapi.JobRequest, needsTaker bool) (*openapi.Job, error) {
	request, err := s.jobRequest(b)
	if err != nil {
		return nil, err
	}
	request.NeedsTaker, request.IdempotencyKey = needsTaker, p.keyFor("job")
	made, err := s.recordJob(ctx, request, p.etags)
	if err != nil {
		return nil, err
	}
	return outcomeOf(s.awaitJob(ctx, made, p.wait))
}

// outcomeOf returns a job that is done. Any other job is an error.
func outcomeOf(j *store.Job) (*openapi.Job, error) {
	switch out := job(j); {
	case out.Problem != nil:
		return nil, &failedJobError{*out.Problem}
	case out.State == openapi.JobDone:
		return out, nil
	}
	return nil, &unfinishedJobError{j}
}

// stepOrJob makes a change that a volume's gateway can do as one step. It returns the job, or nil after the step.
func (s *Server) stepOrJob(ctx context.Context, b openapi.JobRequest, step func(context.Context) error) (*openapi.Job, error) {
	p := preferenceIn(ctx)
	if p.waits && !p.step {
		if done, err := s.runJob(ctx, p, b, false); !errors.Is(err, store.ErrJobsUnavailable) {
			return done, err
		}
	}
	end := time.Now().Add(s.o.GatewayTimeout)
	stepping, cancel := context.WithDeadline(ctx, end)
	defer cancel()
	refusal := step(stepping)
	mayRepeatJob := p.key != "" && errors.Is(refusal, store.ErrNameTaken) // a gateway has started since the job
	if p.step || !errors.Is(refusal, store.ErrNotServed) && !mayRepeatJob {
		return nil, refusal
	}
	p.wait = max(0, time.Until(end))
	done, err := s.runJob(ctx, p, b, true)
	if uuid.Validate(b.Volume) == nil { // as the programs of 0.9.0 name it, which open an idle volume themselves
		err = s.withdraw(ctx, err)
	}
	if errors.Is(err, store.ErrJobsUnavailable) {
		err = refusal
	}
	return done, pointToJobs(err)
}

// withdraw replaces the error of an unfinished job for a caller that would take 202 for success. It cancels
// a job that has not begun, and then returns store.ErrNotServed.
func (s *Server) withdraw(ctx context.Context, err error) error {
	unfinished, ok := errors.AsType[*unfinishedJobError](err)
	if !ok {
		return err
	}
	j := unfinished.job
	if _, err := s.store.CancelJob(context.WithoutCancel(ctx), j.JobID, false); err == nil {
		return fmt.Errorf("volume %s: %w, and no agent has begun the work in time", j.Volumes[0].Name, store.ErrNotServed)
	}
	return &store.JobError{JobID: j.JobID, Err: store.ErrGatewaySilent, Text: fmt.Sprintf(
		"job %s has not ended in time, and goes on: GET %s/%[1]s shows its outcome", j.JobID, jobsPath)}
}

// idleError refuses a request for which no gateway or agent is at hand.
type idleError struct{ error }

func (e *idleError) Unwrap() error { return e.error }

func pointToJobs(err error) error {
	if errors.Is(err, store.ErrNotServed) {
		return &idleError{err}
	}
	return err
}
