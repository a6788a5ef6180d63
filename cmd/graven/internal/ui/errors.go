package ui

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// Exit is the error of a command that has printed its result, and whose caller expects this exit status.
type Exit int

func (e Exit) Error() string { return fmt.Sprintf("exit status %d", int(e)) }

// ExitStatus is ExitUsage for a wrong command line, also if the API has refused it.
func ExitStatus(err error) int {
	if status, ok := errors.AsType[Exit](err); ok {
		return int(status)
	}
	switch {
	case err == nil:
		return ExitOK
	case fault.Declares(err, fault.ErrInvalid), openapi.IsProblem(err, openapi.ProblemInvalidRequest):
		return ExitUsage
	default:
		return ExitFailed
	}
}

// Report writes an error, the origin of the flags that it names, and what to do next.
func Report(w io.Writer, command, origin string, err error) {
	var problem *openapi.ProblemError
	text := err.Error()
	if errors.As(err, &problem) { // a server's text has no line breaks of its own
		text = strings.ReplaceAll(text, problem.Problem.Detail, Printable(problem.Problem.Detail))
	}
	Note(w, "error: %s%s", indented(text), origin)
	if problem != nil {
		reportDetails(w, &problem.Problem)
	}
	if h := HintFor(command, err); h != "" {
		Note(w, "hint: %s", indented(h))
	}
}

// HintFor returns what to do next, or "".
func HintFor(command string, err error) string {
	return fault.Hint(err, func(err error) string { return hintByKind(command, err) })
}

// hintByKind returns what to do about an error that has no hint of its own.
func hintByKind(command string, err error) string {
	var problem *openapi.ProblemError
	var silent *apiclient.NoAnswerError
	switch {
	case fault.Declares(err, fault.ErrInvalid), openapi.IsProblem(err, openapi.ProblemInvalidRequest):
		return fmt.Sprintf("see `%s --help`", command)
	case errors.As(err, &problem):
		return ProblemHint(&problem.Problem)
	case errors.As(err, &silent):
		return NoAnswerHint(err)
	}
	return ""
}

// reportDetails prints the problem's fields that its text does not have.
func reportDetails(w io.Writer, p *openapi.Problem) {
	for _, f := range p.Fields {
		if !strings.Contains(p.Detail, f.Rule) {
			Note(w, "  %s: %s", f.Name, f.Rule)
		}
	}
	if c := p.Placement; c != nil {
		Note(w, "  %s requested; %d of %s qualify, in %s; rule not met: %s",
			words.Count(uint64(c.Replicas), "replica"), c.Eligible, words.Count(uint64(c.Daemons), "daemon"),
			words.Count(uint64(c.Domains), "failure domain"), c.Rule)
		for _, rule := range slices.Sorted(maps.Keys(c.Removed)) {
			Note(w, "  excluded by rule %s: %d", rule, c.Removed[rule])
		}
	}
	if o := p.Writer; o != nil && (o.Host != "" || o.PID != 0) { // a job's lock is no process
		Note(w, "  writer: %s, epoch %d, since %s", apicall.WriterName(o), o.Epoch, words.Time(o.Since))
	}
}

// ProblemHint returns what to do about a problem, by its type.
func ProblemHint(p *openapi.Problem) string {
	switch p.Type {
	case openapi.ProblemNotFound:
		// Servers use one problem type for an unknown path and a missing object. Only the text can tell the two apart.
		if strings.HasPrefix(p.Detail, "the API has no such path") {
			return "check the address in --api or GRAVEN_API: it ends before /v1; or the server is older than this program"
		}
		return "`graven log ls` and `graven daemon ls` list what exists"
	case openapi.ProblemLogInUse:
		return "wait until that writer has closed the log, or fence it: some commands have --takeover"
	case openapi.ProblemJobConflict:
		return fmt.Sprintf("`graven job wait %s` waits for that job, and `graven job cancel %s` cancels it", p.JobID, p.JobID)
	case openapi.ProblemKeyUnusable:
		return "see `graven master-key ls`; `graven master-key create` makes a key, or puts a saved key back"
	case openapi.ProblemKeyUnavailable:
		return "start or unseal the key service, and check the API server's --transit-token-file"
	case openapi.ProblemQuotaExceeded:
		return "`graven quota ls` shows the quotas and their use"
	case openapi.ProblemTooManyJobs:
		return "retry when some have ended: `graven job ls --unfinished` lists them"
	case openapi.ProblemNameTaken:
		return "`graven log show NAME` shows that log; for a new one, choose another name"
	case openapi.ProblemLogOfVolume:
		return "`graven volume serve` opens a volume, and `graven volume rm` deletes it with its log"
	case openapi.ProblemNoPlacement:
		return placementHint(p)
	case openapi.ProblemReplacementInProgress:
		return "check its progress with `graven log show NAME`, or cancel it with `graven log replace NAME --abandon`"
	case openapi.ProblemDaemonInUse:
		return "stop its agent first; if its host is permanently lost, give up its replicas with --lost"
	case openapi.ProblemConflict:
		if strings.Contains(p.Detail, "`graven ") {
			return "" // the text has the remedy
		}
		return "the object has changed in the meantime: check it, and repeat the command"
	case openapi.ProblemEtcdNoSpace:
		return "free space in etcd: compact, defragment, and disarm the alarm (docs/operate/troubleshooting.md#etcd-is-full)"
	case openapi.ProblemUnavailable:
		return "the API server has no connection to etcd; retry, and check `graven status`"
	case openapi.ProblemUnauthenticated:
		return "set --tls-cert and --tls-key, or --token-file; for `graven dev --tls`, set GRAVEN_CONFIG to cli.yaml in its folder"
	case openapi.ProblemTokenInvalid, openapi.ProblemTokenExpired:
		return "get a new token for this cluster, from `graven token new` or your identity provider, and name its file with --token-file"
	case openapi.ProblemForbidden:
		if strings.Contains(p.Detail, "without authentication") {
			return "" // the text has the remedy
		}
		return "ask an administrator, or use a certificate or token with that role"
	case openapi.ProblemForeignLog:
		return rightsHint(p)
	case openapi.ProblemForeignDaemon:
		return "use the certificate that the daemon first registered with"
	case openapi.ProblemRateLimited:
		return "retry later, and send fewer requests"
	case openapi.ProblemForbiddenOrigin:
		return "use a host name that is in the server's --hosts; for a development server 127.0.0.1 or localhost"
	default:
		return ""
	}
}

// placementHint returns what to do about a failed placement. A job's problem has the rule only in its text.
func placementHint(p *openapi.Problem) string {
	_, rule, _ := strings.Cut(p.Detail, ": rule ")
	rule, _, _ = strings.Cut(rule, " ")
	if p.Placement != nil {
		rule = p.Placement.Rule
	}
	switch {
	case rule == "down", rule == "failure-domain" && strings.Contains(p.Detail, "hosts that are down"):
		return "start the hosts that are down, or add others; `graven daemon ls` shows their daemons"
	case rule == "failure-domain":
		return "add agents on other machines, racks or zones (the labels host, rack and zone name these); " +
			"for a test with several replicas on one machine, use --failure-domain daemon"
	case rule == "space":
		return "request less, delete logs or volumes, or add daemons; `graven daemon ls` shows what is free"
	}
	return "check the daemons with `graven daemon ls`; request fewer replicas, less capacity or other rules"
}

// rightsHint returns what to do about a lack of rights. Locks and quotas have the same type of problem as another
// client's volume, but its owner can't help with them.
func rightsHint(p *openapi.Problem) string {
	switch {
	case strings.Contains(p.Detail, ": ask an admin"), strings.Contains(p.Detail, ": leave the "):
		return "" // the text has the remedy
	case strings.Contains(p.Detail, "locked limits"):
		return "ask an admin to make this change"
	}
	return "its owner or an administrator can share it, or transfer it: " +
		"`graven volume set NAME --group GROUP`, or `graven log set`"
}

// apiProblem is an unchanged problem of the API, with a hint.
type apiProblem struct {
	openapi.Problem
	Hint string `json:"hint,omitempty"`
}

// CauseNoAnswer is the cause of an error when no API server has answered. The type of that error
// stays about:blank, and its text keeps the words "does not answer", for installed hooks and plugins.
const CauseNoAnswer = "no-answer"

// ownProblem is an error of this program. It has no HTTP status.
type ownProblem struct {
	Type   openapi.ProblemType `json:"type"`
	Title  string              `json:"title"`
	Detail string              `json:"detail"`
	Hint   string              `json:"hint,omitempty"`
	Cause  string              `json:"cause,omitempty"` // CauseNoAnswer, or ""
}

// reportJSON writes an error as one line, a problem of RFC 9457 (application/problem+json).
func reportJSON(w io.Writer, command, origin string, err error) {
	var of *openapi.ProblemError
	var line any
	if errors.As(err, &of) {
		p := apiProblem{Problem: of.Problem, Hint: HintFor(command, err)}
		if err.Error() != of.Error() {
			p.Detail = err.Error()
		}
		line = p
	} else {
		p := ownProblem{Type: openapi.ProblemBlank, Title: "command failed", Detail: err.Error() + origin, Hint: HintFor(command, err)}
		if ExitStatus(err) == ExitUsage {
			p.Title = "wrong usage"
		}
		if IsType[*apiclient.NoAnswerError](err) {
			p.Cause = CauseNoAnswer
		}
		line = p
	}
	out := json.NewEncoder(JSONWriter{w})
	out.SetEscapeHTML(false)
	_ = out.Encode(line)
}

// wantsJSON reports whether a command line sets --output to json, also if another flag in it is wrong.
func wantsJSON(args []string) bool {
	f := pflag.NewFlagSet("", pflag.ContinueOnError)
	f.ParseErrorsAllowlist.UnknownFlags = true
	f.Usage = func() {}
	output := f.StringP("output", "o", "", "")
	_ = f.Parse(args)
	return *output == OutputJSON
}
