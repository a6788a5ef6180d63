package server

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
)

// The routes of volumes and snapshots have two kinds of callers. Users want the whole change, which takes
// a job. The owners of jobs want one step, and do the rest themselves; they say so in each request.

// preference is what a request's headers say about jobs.
type preference struct {
	step  bool          // the caller wants no job
	wait  time.Duration // for the job's end
	key   string        // Idempotency-Key
	etags *string       // If-Match

	needsTaker bool // the job is refused unless an agent or a gateway can take it
}

func preferenceOf(h http.Header) preference {
	text := strings.Join(h.Values("Prefer"), ",")
	p := preference{
		step: h.Get(jobHeader) != "" || h.Get(apicall.StepHeader) != "" || isStepOf12(h, text),
		wait: preferredWait(&text, defaultJobWait), key: h.Get(idempotencyHeader),
	}
	if len(h.Values(ifMatchHeader)) > 0 {
		p.etags = new(h.Get(ifMatchHeader))
	}
	return p
}

// isStepOf12 reports whether a program of 0.12.0 asks for a step, as it may during an upgrade. It names no User-Agent.
func isStepOf12(h http.Header, prefer string) bool {
	return strings.Contains(prefer, apicall.PreferStep) && isFromGo(h)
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
		s.confirmWait(w, preferenceOf(r.Header).wait)
		withPreference(next)(w, r)
	}
}

// withPreference passes the headers to an operation through its context.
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
func (s *Server) runJob(ctx context.Context, p preference, b openapi.JobRequest) (*openapi.Job, error) {
	request, err := s.jobRequest(b)
	if err != nil {
		return nil, err
	}
	request.NeedsTaker, request.IdempotencyKey = p.needsTaker, p.keyFor("job")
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
	if !p.step {
		return s.runJob(ctx, p, b)
	}
	ctx, cancel := context.WithTimeout(ctx, s.o.GatewayTimeout)
	defer cancel()
	return nil, step(ctx)
}
