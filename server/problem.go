package server

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/auth/masterkey"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
	"github.com/gravenio/graven/store/placement"
)

// Errors of requests that do not reach the store.
var (
	errNoPath    = errors.New("the API has no such path; /openapi.yaml lists all paths")
	errMediaType = errors.New("the request body must be JSON: send Content-Type: application/json")
	errTooLarge  = fmt.Errorf("the request body is larger than %d bytes", MaxBodyBytes)
)

// invalidError lists the wrong fields of a request.
type invalidError struct{ fields []openapi.FieldProblem }

func (e *invalidError) Error() string {
	texts := make([]string, len(e.fields))
	for i, f := range e.fields {
		texts[i] = f.Name + ": " + f.Rule
	}
	return strings.Join(texts, "; ")
}

func invalid(name, format string, args ...any) error {
	return &invalidError{[]openapi.FieldProblem{{Name: name, Rule: fmt.Sprintf(format, args...)}}}
}

// ttlError refuses a lease that is too short.
type ttlError struct{ requested time.Duration }

func (e *ttlError) Error() string {
	return fmt.Sprintf("a lease of %v is too short: request at least %v", e.requested, store.MinLeaseTTL)
}

// methodError refuses a method and names those that the path takes.
type methodError struct{ allow string }

func (e *methodError) Error() string { return "this path takes only " + e.allow }

// notFoundError names an object that does not exist.
type notFoundError struct{ what, id string }

func (e *notFoundError) Error() string { return "there is no " + e.what + " " + e.id }

// kind is the status and the title of a problem type.
type kind struct {
	status int
	title  string
}

// kindOf returns the status and the title of a problem type.
func kindOf(t openapi.ProblemType) kind {
	switch t {
	case openapi.ProblemInvalidRequest:
		return kind{http.StatusBadRequest, "The request is invalid"}
	case openapi.ProblemTTLTooShort:
		return kind{http.StatusBadRequest, "The lease is too short"}
	case openapi.ProblemUnauthenticated:
		return kind{http.StatusUnauthorized, "Authentication required"}
	case openapi.ProblemTokenInvalid:
		return kind{http.StatusUnauthorized, "The token is invalid"}
	case openapi.ProblemTokenExpired:
		return kind{http.StatusUnauthorized, "The token has expired"}
	case openapi.ProblemForbidden:
		return kind{http.StatusForbidden, "The client's role does not allow this operation"}
	case openapi.ProblemForeignDaemon:
		return kind{http.StatusForbidden, "The daemon ID belongs to another certificate"}
	case openapi.ProblemForeignLog:
		return kind{http.StatusForbidden, "The log belongs to another client"}
	case openapi.ProblemForbiddenOrigin:
		return kind{http.StatusForbidden, "The request's origin is not allowed"}
	case openapi.ProblemNotFound:
		return kind{http.StatusNotFound, "Not found"}
	case openapi.ProblemLeaseExpired:
		return kind{http.StatusNotFound, "The lease has expired"}
	case openapi.ProblemMethodNotAllowed:
		return kind{http.StatusMethodNotAllowed, "The method is not allowed"}
	case openapi.ProblemAddressInUse:
		return kind{http.StatusConflict, "The address is in use"}
	case openapi.ProblemConflict:
		return kind{http.StatusConflict, "The request conflicts with the object's present state"}
	case openapi.ProblemDaemonInUse:
		return kind{http.StatusConflict, "The daemon is in use"}
	case openapi.ProblemDaemonOfHost:
		return kind{http.StatusConflict, "The daemon belongs to a host"}
	case openapi.ProblemSetBehind:
		return kind{http.StatusConflict, "The replicas name a newer replica set than etcd"}
	case openapi.ProblemLastCopies:
		return kind{http.StatusConflict, "A log or a volume could not be opened without this daemon"}
	case openapi.ProblemKeyUnusable:
		return kind{http.StatusConflict, "The master key can't be used"}
	case openapi.ProblemKeyUnavailable:
		return kind{http.StatusServiceUnavailable, "The key service is unavailable"}
	case openapi.ProblemKeyInUse:
		return kind{http.StatusConflict, "The key is in use"}
	case openapi.ProblemLogInUse:
		return kind{http.StatusConflict, "The log is in use"}
	case openapi.ProblemLogOfVolume:
		return kind{http.StatusConflict, "The log belongs to a volume"}
	case openapi.ProblemNameTaken:
		return kind{http.StatusConflict, "The name is taken"}
	case openapi.ProblemOtherHost:
		return kind{http.StatusConflict, "The volume is on another host"}
	case openapi.ProblemNotServed:
		return kind{http.StatusConflict, "No gateway serves the volume"}
	case openapi.ProblemGatewaySilent:
		return kind{http.StatusConflict, "The volume's gateway does not answer"}
	case openapi.ProblemNoPlacement:
		return kind{http.StatusConflict, "Too few daemons meet the placement rules"}
	case openapi.ProblemIncarnationAhead:
		return kind{http.StatusConflict, "The incarnation is implausible"}
	case openapi.ProblemPoolCloned:
		return kind{http.StatusConflict, "The pool is in use at another address"}
	case openapi.ProblemPoolMismatch:
		return kind{http.StatusConflict, "The pool belongs to another daemon"}
	case openapi.ProblemPoolRolledBack:
		return kind{http.StatusConflict, "The pool was rolled back"}
	case openapi.ProblemPoolWiped:
		return kind{http.StatusConflict, "The daemon ID belongs to another pool"}
	case openapi.ProblemReplacementAbandoned:
		return kind{http.StatusConflict, "The replacement was abandoned"}
	case openapi.ProblemReplacementInProgress:
		return kind{http.StatusConflict, "Another replica is being replaced"}
	case openapi.ProblemStaleIncarnation:
		return kind{http.StatusConflict, "A newer process of this daemon has registered"}
	case openapi.ProblemSuperseded:
		return kind{http.StatusConflict, "Another writer has opened the log"}
	case openapi.ProblemDaemonGone:
		return kind{http.StatusGone, "The daemon was deleted"}
	case openapi.ProblemEventsGap:
		return kind{http.StatusGone, "The requested events are no longer kept"}
	case openapi.ProblemPreconditionFailed:
		return kind{http.StatusPreconditionFailed, "The object was changed"}
	case openapi.ProblemTooLarge:
		return kind{http.StatusRequestEntityTooLarge, "The request body is too large"}
	case openapi.ProblemUnsupportedMediaType:
		return kind{http.StatusUnsupportedMediaType, "The request body is not JSON"}
	case openapi.ProblemIdempotencyMismatch:
		return kind{http.StatusUnprocessableEntity, "The idempotency key was used for another request"}
	case openapi.ProblemStoreUnreachable:
		return kind{http.StatusConflict, "No agent or gateway reaches the volume's store"}
	case openapi.ProblemTransferFailed:
		return kind{http.StatusConflict, "The snapshot can't be read"}
	case openapi.ProblemRangeNotSatisfiable:
		return kind{http.StatusRequestedRangeNotSatisfiable, "The range is outside the snapshot"}
	case openapi.ProblemUploadIncomplete:
		return kind{http.StatusBadRequest, "The upload is incomplete"}
	case openapi.ProblemNotADisk:
		return kind{http.StatusUnprocessableEntity, "The upload is not a disk"}
	case openapi.ProblemRateLimited:
		return kind{http.StatusTooManyRequests, "Too many requests"}
	case openapi.ProblemEtcdNoSpace:
		return kind{http.StatusServiceUnavailable, "etcd has reached its quota"}
	case openapi.ProblemUnavailable:
		return kind{http.StatusServiceUnavailable, "The control plane is unavailable"}
	default:
		return kindOfJobs(t)
	}
}

// kindOfJobs is kindOf for the problems of jobs.
func kindOfJobs(t openapi.ProblemType) kind {
	switch t {
	case openapi.ProblemJobConflict:
		return kind{http.StatusConflict, "Another job has not ended"}
	case openapi.ProblemJobLost:
		return kind{http.StatusConflict, "The caller does not own the job"}
	case openapi.ProblemJobFailed:
		return kind{http.StatusConflict, "The job has failed"}
	case openapi.ProblemJobCancelled:
		return kind{http.StatusConflict, "The job was cancelled"}
	case openapi.ProblemJobExpired:
		return kind{http.StatusConflict, "The job was not begun before its deadline"}
	case openapi.ProblemOutcomeUnknown:
		return kind{http.StatusConflict, "The outcome of the job is unknown"}
	case openapi.ProblemJobsUnavailable:
		return kind{http.StatusConflict, "The cluster takes no such job now"}
	case openapi.ProblemLosesData:
		return kind{http.StatusConflict, "The job would destroy data"}
	case openapi.ProblemQuotaExceeded:
		return kind{http.StatusConflict, "A quota would be exceeded"}
	case openapi.ProblemStoreFull:
		return kind{http.StatusConflict, "The volume's store is full"}
	case openapi.ProblemVolumeDamaged:
		return kind{http.StatusConflict, "The volume is damaged"}
	case openapi.ProblemTooManyJobs:
		return kind{http.StatusTooManyRequests, "Too many jobs"}
	default:
		return kind{http.StatusInternalServerError, http.StatusText(http.StatusInternalServerError)}
	}
}

// typeOf returns the problem type of an error; about:blank for an unexpected one.
func typeOf(err error) openapi.ProblemType {
	for _, c := range []struct {
		err error
		t   openapi.ProblemType
	}{
		{identity.ErrUnauthenticated, openapi.ProblemUnauthenticated},
		{identity.ErrTokenInvalid, openapi.ProblemTokenInvalid},
		{identity.ErrTokenExpired, openapi.ProblemTokenExpired},
		{errNoPath, openapi.ProblemNotFound},
		{errMediaType, openapi.ProblemUnsupportedMediaType},
		{errTooLarge, openapi.ProblemTooLarge},
		{masterkey.ErrUnusable, openapi.ProblemKeyUnusable},
		{masterkey.ErrUnavailable, openapi.ProblemKeyUnavailable},
		{store.ErrJobConflict, openapi.ProblemJobConflict},
		{store.ErrJobLost, openapi.ProblemJobLost},
		{store.ErrJobsUnavailable, openapi.ProblemJobsUnavailable},
		{store.ErrTooManyJobs, openapi.ProblemTooManyJobs},
		{store.ErrQuotaExceeded, openapi.ProblemQuotaExceeded},
		{store.ErrLosesData, openapi.ProblemLosesData},
		{store.ErrInvalid, openapi.ProblemInvalidRequest},
		{store.ErrNotFound, openapi.ProblemNotFound},
		{store.ErrPrecondition, openapi.ProblemPreconditionFailed},
		{store.ErrNameTaken, openapi.ProblemNameTaken},
		{store.ErrPoolRolledBack, openapi.ProblemPoolRolledBack},
		{store.ErrPoolMismatch, openapi.ProblemPoolMismatch},
		{store.ErrPoolWiped, openapi.ProblemPoolWiped},
		{store.ErrPoolCloned, openapi.ProblemPoolCloned},
		{store.ErrIncarnationAhead, openapi.ProblemIncarnationAhead},
		{store.ErrStaleIncarnation, openapi.ProblemStaleIncarnation},
		{store.ErrAddressInUse, openapi.ProblemAddressInUse},
		{store.ErrLeaseExpired, openapi.ProblemLeaseExpired},
		{store.ErrWriterClosed, openapi.ProblemLeaseExpired},
		{store.ErrForeignDaemon, openapi.ProblemForeignDaemon},
		{store.ErrForeignLog, openapi.ProblemForeignLog},
		{store.ErrGone, openapi.ProblemDaemonGone},
		{store.ErrDaemonBusy, openapi.ProblemDaemonInUse},
		{errDaemonOfHost, openapi.ProblemDaemonOfHost},
		{store.ErrSetBehind, openapi.ProblemSetBehind},
		{store.ErrLastCopies, openapi.ProblemLastCopies},
		{store.ErrOperatorEnded, openapi.ProblemConflict},
		{store.ErrKeyInUse, openapi.ProblemKeyInUse},
		{store.ErrLogInUse, openapi.ProblemLogInUse},
		{store.ErrVolumeLog, openapi.ProblemLogOfVolume},
		{store.ErrNotUpgraded, openapi.ProblemConflict},
		{store.ErrNotServed, openapi.ProblemNotServed},
		{store.ErrOtherHost, openapi.ProblemOtherHost},
		{store.ErrGatewaySilent, openapi.ProblemGatewaySilent},
		{store.ErrSuperseded, openapi.ProblemSuperseded},
		{store.ErrEpochAhead, openapi.ProblemConflict},
		{store.ErrReplacing, openapi.ProblemReplacementInProgress},
		{store.ErrAbandoned, openapi.ProblemReplacementAbandoned},
		{store.ErrIdempotencyMismatch, openapi.ProblemIdempotencyMismatch},
		{store.ErrCompacted, openapi.ProblemEventsGap},
		{store.ErrConflict, openapi.ProblemConflict},
		{store.ErrNoSpace, openapi.ProblemEtcdNoSpace},
		{store.ErrUnavailable, openapi.ProblemUnavailable},
		{context.DeadlineExceeded, openapi.ProblemUnavailable},
	} {
		if errors.Is(err, c.err) {
			return c.t
		}
	}
	return typeOfTyped(err)
}

// typeOfTyped returns the problem type of errors that are found by their Go type.
func typeOfTyped(err error) openapi.ProblemType {
	if e, ok := errors.AsType[*contentError](err); ok {
		return e.problem
	}
	if e, ok := errors.AsType[*failedJobError](err); ok {
		return e.problem.Type
	}
	switch {
	case is[*invalidError](err), is[*placement.RequestError](err):
		return openapi.ProblemInvalidRequest
	case is[*ttlError](err):
		return openapi.ProblemTTLTooShort
	case is[*forbiddenError](err):
		return openapi.ProblemForbidden
	case is[*rateError](err):
		return openapi.ProblemRateLimited
	case is[*originError](err):
		return openapi.ProblemForbiddenOrigin
	case is[*notFoundError](err):
		return openapi.ProblemNotFound
	case is[*methodError](err):
		return openapi.ProblemMethodNotAllowed
	case is[*placement.NoPlacementError](err), is[*placement.RefusedError](err):
		return openapi.ProblemNoPlacement
	}
	return openapi.ProblemBlank
}

func is[T error](err error) bool {
	_, ok := errors.AsType[T](err)
	return ok
}

// packageName matches the name of a Go package with which an error begins; read-only.
var packageName = regexp.MustCompile(`^(store|placement|identity): `)

// unprefixed returns an error's text without the names of packages with which it, and the errors in it, begin. Elsewhere these words are part of
// a sentence or of a name.
func unprefixed(err error) string {
	if e, ok := err.(*invalidError); ok { //nolint:errorlint // only this error's own text begins with a field, which may be "store"
		return e.Error()
	}
	var causes []error
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		causes = joined.Unwrap()
	} else if cause := errors.Unwrap(err); cause != nil {
		causes = []error{cause}
	}
	head, tail := err.Error(), ""
	for _, cause := range slices.Backward(causes) {
		if i := strings.LastIndex(head, cause.Error()); i >= 0 {
			head, tail = head[:i], unprefixed(cause)+head[i+len(cause.Error()):]+tail
		}
	}
	return packageName.ReplaceAllString(head, "") + tail
}

// problemOf returns the problem that the client gets. It hides the text of an unexpected
// error, which may hold internal details.
func problemOf(err error) openapi.Problem {
	if e, ok := errors.AsType[*failedJobError](err); ok {
		return e.problem
	}
	t := typeOf(err)
	k := kindOf(t)
	p := openapi.Problem{Type: t, Title: k.title, Status: int32(k.status)}
	switch t {
	case openapi.ProblemBlank:
		return p
	case openapi.ProblemEtcdNoSpace:
		p.Detail = "etcd has reached its quota and refuses writes; this write may have been made, so check before you repeat it; open logs are not affected; compact and defragment etcd and disarm its alarm, as docs/operate/troubleshooting.md#etcd-is-full describes"
		return p
	case openapi.ProblemUnavailable:
		p.Detail = "etcd can't be reached or refuses writes, or this server's view of it is out of date; retry"
		if errors.Is(err, store.ErrOldPrograms) {
			p.Detail = unprefixed(err)
		}
		return p
	}
	p.Detail = unprefixed(err)
	p.Fields = fieldsOf(err)
	if e, ok := errors.AsType[*placement.NoPlacementError](err); ok {
		p.Placement = placementProblem(e)
	}
	if e, ok := errors.AsType[*placement.RefusedError](err); ok {
		p.Placement = refusedProblem(e)
	}
	if e, ok := errors.AsType[*store.InUseError](err); ok {
		p.Writer = writer(&e.Writer)
	}
	if e, ok := errors.AsType[*store.JobError](err); ok {
		p.JobID = e.JobID
	}
	if e, ok := errors.AsType[*store.SupersededError](err); ok {
		p.Epoch = int64(e.Epoch)
	}
	return p
}

func fieldsOf(err error) []openapi.FieldProblem {
	if e, ok := errors.AsType[*invalidError](err); ok {
		return e.fields
	}
	if e, ok := errors.AsType[*store.InvalidError](err); ok {
		return []openapi.FieldProblem{{Name: e.Field, Rule: e.Rule}}
	}
	if e, ok := errors.AsType[*placement.RequestError](err); ok {
		return []openapi.FieldProblem{{Name: e.Field, Rule: e.Rule}}
	}
	return nil
}

func placementProblem(e *placement.NoPlacementError) *openapi.PlacementProblem {
	p := &openapi.PlacementProblem{
		Rule: string(e.Rule), Replicas: e.Replicas, Daemons: e.Daemons,
		Eligible: e.Eligible, Domains: e.Domains, Removed: map[string]int{}, DownHosts: e.DownHosts,
	}
	for rule, n := range e.Removed {
		if n > 0 {
			p.Removed[string(rule)] = n
		}
	}
	if len(e.Roomiest) > 0 {
		p.NeededBytes, p.MostFreeBytes = e.NeededBytes, map[string]int64{}
		for _, r := range e.Roomiest {
			p.MostFreeBytes[r.DaemonID] = r.FreeBytes
		}
	}
	return p
}

// refusedProblem describes why a daemon that the request names breaks a placement rule.
func refusedProblem(e *placement.RefusedError) *openapi.PlacementProblem {
	p := &openapi.PlacementProblem{Rule: string(e.Rule), Replicas: 1, Removed: map[string]int{}}
	if e.Rule != placement.RuleUnknown {
		p.Daemons, p.Removed[string(e.Rule)] = 1, 1
	}
	if e.Rule == placement.RuleFailureDomain {
		p.Eligible = 1 // it meets the other rules, but its failure domain is taken
	}
	return p
}

// statusClientClosed is the status with which nginx logs a request that its client has given up.
const statusClientClosed = 499

// fail answers the request with the error's problem, and keeps the error for the request's
// log line.
func (s *Server) fail(w http.ResponseWriter, r *http.Request, err error) {
	info := infoOf(r)
	info.err = err
	info.problem = typeOf(err)
	if responseStarted(w) {
		return
	}
	p := problemOf(err)
	if r.Context().Err() != nil && p.Status >= http.StatusInternalServerError {
		// The client has caused the failure. It may have closed only its own half of the connection, and without any
		// status it would read 200.
		w.WriteHeader(statusClientClosed)
		return
	}
	p.Instance = r.URL.Path
	p.RequestID = info.id
	h := w.Header()
	h.Del("ETag")
	h.Set("Content-Type", openapi.ProblemMediaType)
	h.Set("Cache-Control", "no-store")
	if e, ok := errors.AsType[*methodError](err); ok {
		h.Set("Allow", e.allow)
	}
	switch p.Status {
	case http.StatusServiceUnavailable:
		h.Set("Retry-After", strconv.Itoa(1))
	case http.StatusTooManyRequests:
		if p.Type == openapi.ProblemTooManyJobs { // the rate limiter has set its own
			h.Set("Retry-After", strconv.Itoa(1))
		}
	case http.StatusUnauthorized:
		h.Set("WWW-Authenticate", challenge(err))
	}
	body := append(encoded(p), '\n')
	h.Set("Content-Length", strconv.Itoa(len(body))) // see linger
	w.WriteHeader(int(p.Status))
	_, _ = w.Write(body) // An error means that the client has disconnected.
}

// failDecode answers a request that passed the contract's validation, but has a value that
// does not fit its Go type, such as 1e400 or a parameter given twice.
func (s *Server) failDecode(w http.ResponseWriter, r *http.Request, err error) {
	s.fail(w, r, explainDecoding(r, err))
}
