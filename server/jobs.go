package server

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server/internal/api"
	"github.com/gravenio/graven/store"
)

const (
	jobsPath = "/v1/jobs"
	// defaultJobWait is how long a request that creates a job waits for the job's end.
	defaultJobWait = 5 * time.Second
	// renewClaimEvery is how often an owner reports.
	renewClaimEvery = store.JobClaimTTL / 5
)

// ListJobs implements api.StrictServerInterface.
func (s *Server) ListJobs(_ context.Context, r api.ListJobsRequestObject) (api.ListJobsResponseObject, error) {
	last, n, err := pageStart(r.Params.Limit, r.Params.Continue)
	if err != nil {
		return nil, err
	}
	items, rev := s.store.View().Jobs(last, n+1, store.JobFilter{Volume: r.Params.Volume, Unfinished: r.Params.Unfinished})
	items, next := cut(items, n, func(j *store.Job) string { return j.JobID })
	body := openapi.JobList{Items: make([]openapi.Job, len(items)), Continue: next}
	for i := range items {
		body.Items[i] = *job(&items[i])
	}
	return api.ListJobs200JSONResponse{
		Body:    body,
		Headers: api.ListJobs200ResponseHeaders{GravenRevision: s.generation().encode(rev)},
	}, nil
}

// CreateJob implements api.StrictServerInterface.
func (s *Server) CreateJob(ctx context.Context, r api.CreateJobRequestObject) (api.CreateJobResponseObject, error) {
	if r.Body.Kind == openapi.JobImport {
		return nil, invalid("kind", "must not be import: an upload creates that job")
	}
	if err := s.readJobOptions(r.Body); err != nil {
		return nil, err
	}
	made, err := s.createJob(ctx, *r.Body, deref(r.Params.IdempotencyKey), r.Params.IfMatch)
	if err != nil {
		return nil, err
	}
	done, err := outcomeOf(s.awaitJob(ctx, made, preferredWait(r.Params.Prefer, defaultJobWait)))
	if err != nil {
		return nil, err
	}
	return api.CreateJob200JSONResponse(*done), nil
}

// createJob records a job. etags is the request's If-Match, or nil.
func (s *Server) createJob(ctx context.Context, b openapi.JobRequest, key string, etags *string) (*store.Job, error) {
	request, err := s.jobRequest(b)
	if err == nil && b.MasterKey != "" { // the job would wait for a mistyped key of a key service, and block its volume
		_, err = s.masterKeys.wrap(ctx, b.MasterKey, "", nil)
	}
	if err != nil {
		return nil, err
	}
	request.IdempotencyKey = key
	return s.recordJob(ctx, request, etags)
}

func (s *Server) recordJob(ctx context.Context, request store.CreateJobRequest, etags *string) (made *store.Job, err error) {
	err = ifMatch(s.generation(), etags, func(version *int64) (err error) {
		request.IfMatch = written(version)
		made, err = s.store.CreateJob(ctx, request)
		return err
	})
	return made, err
}

// GetJob implements api.StrictServerInterface. It reads etcd, since another server may have just created the job.
func (s *Server) GetJob(ctx context.Context, r api.GetJobRequestObject) (api.GetJobResponseObject, error) {
	found, err := s.store.ReadJob(ctx, r.JobID)
	if errors.Is(err, store.ErrNotFound) {
		err = &notFoundError{"job", r.JobID}
	}
	if err != nil {
		return nil, err
	}
	return api.GetJob200JSONResponse(*job(s.awaitJob(ctx, found, preferredWait(r.Params.Prefer, 0)))), nil
}

// awaitJob returns a job when it has ended, or as it is after a time.
func (s *Server) awaitJob(ctx context.Context, j *store.Job, most time.Duration) *store.Job {
	if j.State.Ended() || most == 0 {
		return j
	}
	ctx, cancel := s.held(ctx, most)
	defer cancel()
	s.store.View().AwaitJob(ctx, j)
	if now, ok := s.store.View().Job(j.JobID); ok {
		return &now
	}
	return j
}

// CancelJob implements api.StrictServerInterface.
func (s *Server) CancelJob(ctx context.Context, r api.CancelJobRequestObject) (api.CancelJobResponseObject, error) {
	after, err := s.store.CancelJob(ctx, r.JobID, r.Params.Abandon)
	if err != nil {
		return nil, err
	}
	return api.CancelJob200JSONResponse(*job(after)), nil
}

// ClaimJob implements api.StrictServerInterface.
func (s *Server) ClaimJob(ctx context.Context, r api.ClaimJobRequestObject) (api.ClaimJobResponseObject, error) {
	b := r.Body
	if err := checkHostedClaim(ctx, b.VolumeID, b.JobID+b.DaemonID); err != nil {
		return nil, err
	}
	wait, cancel := s.held(ctx, time.Duration(b.WaitSeconds)*time.Second)
	defer cancel()
	claim, err := s.store.ClaimJob(ctx, store.ClaimJobRequest{
		Targets: b.Targets, BusyTargets: b.BusyTargets, TargetErrors: targetErrorsOf(b),
		ClaimID: b.ClaimID, Owner: b.Owner, Kinds: b.Kinds, Skip: b.Skip, DaemonID: b.DaemonID, Stores: b.Stores, Busy: b.Busy,
		VolumeID: b.VolumeID, WriterID: b.WriterID, JobID: b.JobID, Host: b.Host, PID: int(b.PID),
	}, wait.Done())
	if err != nil {
		return nil, err
	}
	answer := api.ClaimJob200JSONResponse{RenewEverySeconds: int32(renewClaimEvery / time.Second)}
	if claim != nil {
		if answer.Job = job(claim.Job); claim.Left != nil {
			answer.SecondsLeft = new(int32(*claim.Left / time.Second))
		}
	}
	return answer, nil
}

// ReportJob implements api.StrictServerInterface.
func (s *Server) ReportJob(ctx context.Context, r api.ReportJobRequestObject) (api.ReportJobResponseObject, error) {
	b := r.Body
	report := store.JobReport{
		ClaimID: b.ClaimID, State: store.JobState(b.State), WaitsFor: b.WaitsFor, Untouched: b.Untouched,
		Progress: encoded(b.Progress), Notices: encoded(b.Notices), Result: encoded(b.Result), Detail: b.Detail,
	}
	if t := openapi.ProblemType(b.ProblemType); isProblemOfJobs(t) {
		report.Problem = strings.TrimPrefix(b.ProblemType, openapi.ProblemPrefix)
	}
	after, err := s.store.ReportJob(ctx, r.JobID, report)
	if err != nil {
		return nil, err
	}
	return api.ReportJob200JSONResponse(*job(after)), nil
}

// isProblemOfJobs reports whether a job may fail with this type. Other types would make a client
// repeat its request, or authenticate again.
func isProblemOfJobs(t openapi.ProblemType) bool {
	return slices.Contains([]openapi.ProblemType{
		openapi.ProblemInvalidRequest, openapi.ProblemNotFound, openapi.ProblemNameTaken, openapi.ProblemLosesData, openapi.ProblemConflict, openapi.ProblemOtherHost,
		openapi.ProblemNoPlacement, openapi.ProblemJobExpired, openapi.ProblemStoreFull, openapi.ProblemVolumeDamaged, openapi.ProblemTooLarge,
		openapi.ProblemStoreUnreachable, openapi.ProblemUploadIncomplete, openapi.ProblemNotADisk, openapi.ProblemQuotaExceeded,
		openapi.ProblemKeyUnusable,
	}, t)
}

// preferredWait returns the time that a Prefer header asks for (RFC 7240). It ignores what it does not understand.
func preferredWait(header *string, otherwise time.Duration) time.Duration {
	for preference := range strings.SplitSeq(deref(header), ",") {
		preference, _, _ = strings.Cut(preference, ";")
		name, value, _ := strings.Cut(strings.ToLower(preference), "=")
		switch seconds, err := strconv.ParseUint(strings.Trim(value, " \t\""), 10, 31); strings.TrimSpace(name) {
		case "respond-async":
			otherwise = 0
		case "wait":
			if err == nil {
				return time.Duration(seconds) * time.Second
			}
		}
	}
	return otherwise
}

// applyPreference names the longest wait in each answer to a request that creates a job. Clients
// tell by this header that a 404 is about a volume, and not about the route.
func (s *Server) applyPreference(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost && infoOf(r).route == jobsPath {
			joinLines(r.Header, "Prefer")
			s.confirmWait(w, preferenceOf(r.Header).wait)
		}
		next.ServeHTTP(w, r)
	})
}

// failedJobError answers a request with the problem of its job.
type failedJobError struct{ problem openapi.Problem }

func (e *failedJobError) Error() string { return e.problem.Detail }

func job(j *store.Job) *openapi.Job {
	out := &openapi.Job{
		JobID: j.JobID, Kind: openapi.JobKind(j.Kind), State: openapi.JobState(j.State), Volume: j.Volumes[0].Name, Volumes: make([]openapi.JobVolume, len(j.Volumes)),
		CreatorGroups: j.CreatorGroups, CreatorIsAdmin: j.CreatorIsAdmin, Policy: policyOfJob(j),
		CreatedBy: j.Creator, Owner: j.Owner, WaitsFor: j.WaitsFor, NeedsOwner: j.NeedsOwner, Attempts: int32(j.Attempts), Cancelling: j.Cancelling,
		OwnerRole: j.OwnerRole, OwnerHost: j.OwnerHost, OwnerPID: int32(j.OwnerPID),
		Request: decoded[openapi.JobRequest](j.Request), Progress: decoded[*openapi.JobProgress](j.Progress),
		Notices: decoded[[]openapi.JobNotice](j.Notices), Result: decoded[*openapi.JobResult](j.Result),
		CreatedAt: j.CreatedAt.UTC(), StartedAt: instant(j.StartedAt), EndedAt: instant(j.EndedAt),
	}
	for i := range j.Volumes {
		out.Volumes[i] = *jobVolume(&j.Volumes[i])
	}
	if out.Origin = jobVolume(j.Origin); j.Problem != "" {
		t := openapi.ProblemType(openapi.ProblemPrefix + j.Problem)
		k := kindOf(t)
		out.Problem = &openapi.Problem{Type: t, Title: k.title, Status: int32(k.status), Detail: j.Detail, JobID: j.JobID}
	}
	return out
}

func jobVolume(v *store.JobVolume) *openapi.JobVolume {
	if v == nil {
		return nil
	}
	return &openapi.JobVolume{VolumeID: v.VolumeID, Name: v.Name, SnapshotID: v.SnapshotID, Snapshot: v.Snapshot, SizeBytes: v.SizeBytes}
}

// encoded returns the JSON of a value of the contract, or nil for null.
func encoded(v any) json.RawMessage {
	b, err := json.Marshal(v)
	if err != nil || string(b) == "null" {
		return nil
	}
	return b
}

// decoded reverses encoded. It leaves out what a later release has stored with another type.
func decoded[T any](b json.RawMessage) (v T) {
	_ = json.Unmarshal(b, &v)
	return v
}
