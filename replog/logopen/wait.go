package logopen

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
)

// NoteDelay is how long a command waits for daemons before it tells the user.
const NoteDelay = 3 * time.Second

// ExplainWait tells the user after a while why a log can't be opened yet: too few daemons are up, its
// replicas are still being created, or the API does not answer. It reports progress ever more rarely. The
// caller calls stop before it writes to stderr itself.
func ExplainWait(ctx context.Context, api *openapi.ClientWithResponses, log string, note func(text string)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var done sync.WaitGroup
	done.Go(func() {
		said, pause := "", NoteDelay
		for { // the API does not show a daemon as down at once
			if wait.Sleep(ctx, pause) != nil {
				return
			}
			if text := waitText(ctx, api, log, NoteDelay); text != "" && text != said {
				note(text)
				said, pause = text, 2*pause
			}
		}
	})
	return func() { cancel(); done.Wait() }
}

// ErrSlowAPI is the cause when the API has not answered a request in time.
var ErrSlowAPI = errors.New("no answer")

// waitText returns why a log can't be opened yet, or "" if that is unknown or ctx has ended. It
// waits for the API's answer for at most patience.
func waitText(ctx context.Context, api *openapi.ClientWithResponses, log string, patience time.Duration) string {
	bounded, cancel := context.WithTimeoutCause(ctx, patience, ErrSlowAPI)
	defer cancel()
	rsp, err := apicall.Checked(api.GetLogWithResponse(bounded, log))
	var problem *openapi.ProblemError
	switch {
	case ctx.Err() != nil:
		return ""
	case errors.As(err, &problem) && !openapi.IsProblem(err, openapi.ProblemUnavailable) && !openapi.IsProblem(err, openapi.ProblemEtcdNoSpace):
		return "" // the open gets the same answer, and ends
	case err != nil:
		return fmt.Sprintf("log %s can't be opened without the API: %v; waiting (--timeout limits this)", log, err)
	case rsp.JSON200 == nil:
		return ""
	}
	if text := missingText(rsp.JSON200); text != "" {
		return text + "; waiting for them (" + lostText(rsp.JSON200) + ")"
	}
	return cmp.Or(damagedText(rsp.JSON200), unwrittenText(rsp.JSON200), tooOldText(bounded, api, rsp.JSON200))
}

// tooOldText names the agents that don't speak this program's protocol; else it returns "". A server of their own
// release calls them healthy.
func tooOldText(ctx context.Context, api *openapi.ClientWithResponses, l *openapi.Log) string {
	var old []string
	for _, r := range apicall.Members(l) {
		d, err := apicall.Answer[openapi.Daemon](api.GetDaemonWithResponse(ctx, r.DaemonID))
		if err == nil && release.IsTooOldAgent(d.Version) {
			old = append(old, r.DaemonID)
		}
	}
	if len(old) == 0 {
		return ""
	}
	return fmt.Sprintf("%s has replicas on agents that are older than %s: %s; waiting until they are upgraded",
		Title(l), release.Oldest, strings.Join(old, ", "))
}

// damagedText names the damaged replicas if they may be why a log can't be opened; else it returns "". A volume's
// gateway says that itself, with its own remedy.
func damagedText(l *openapi.Log) string {
	var damaged []string
	for _, r := range apicall.Members(l) {
		if r.Reported != nil && r.Reported.Suspect && !apicall.IsUnavailable(&r) {
			damaged = append(damaged, r.DaemonID)
		}
	}
	missing := unavailable(l)
	if l.Volume != "" || len(damaged) == 0 || len(damaged)+len(missing) < int(l.AckQuorum) {
		return ""
	}

	text := Title(l) + " is damaged on " + strings.Join(damaged, ", ")
	if len(missing) > 0 {
		text += ", and unavailable on " + strings.Join(missing, ", ")
	}
	return text + "; waiting for an intact replica (--timeout limits this; see `graven log recover --help`)"
}

// unwrittenText reports how much of a new log's replicas is written if too few of them are complete; else
// it returns "".
func unwrittenText(l *openapi.Log) string {
	var parts []string
	set := apicall.Members(l)
	for _, r := range set {
		switch {
		case r.State != openapi.ReplicaAllocated:
		case r.Reported == nil:
			parts = append(parts, r.DaemonID)
		case r.Reported.UnwrittenBytes > 0:
			parts = append(parts, r.DaemonID+" "+WrittenText(r.Reported))
		}
	}
	if len(set)-len(parts) >= int(l.AckQuorum) {
		return ""
	}
	return fmt.Sprintf("%s is new; waiting until its replicas are created: %s", Title(l), strings.Join(parts, ", "))
}

// Title names a log as its user knows it.
func Title(l *openapi.Log) string {
	if l.Volume != "" {
		return "the log of volume " + l.Volume
	}
	return "log " + l.Name
}

// WrittenText says which part of a new replica is written, in percent.
func WrittenText(r *openapi.ReplicaSummary) string {
	return fmt.Sprintf("%d%%", 100*(r.Bytes-r.UnwrittenBytes)/max(r.Bytes, 1))
}

// lostText says what to do about unavailable daemons.
func lostText(l *openapi.Log) string {
	const see = "see `graven daemon ls` and, if they are permanently lost, "
	switch {
	case l.Volume == "":
		return "--timeout limits this; " + see + "`graven log recover --help`"
	case len(unavailable(l)) == len(apicall.Members(l)):
		return see + "`graven volume recover " + l.Volume + " --new-log`"
	}
	return see + "`graven volume recover " + l.Volume + "`"
}

// unavailable returns the daemons of the set whose replicas can't be used.
func unavailable(l *openapi.Log) (daemons []string) {
	for _, r := range apicall.Members(l) {
		if apicall.IsUnavailable(&r) {
			daemons = append(daemons, r.DaemonID)
		}
	}
	return daemons
}

// missingText names the unavailable daemons if there are too many of them; else it returns "".
func missingText(l *openapi.Log) string {
	set, missing := apicall.Members(l), unavailable(l)
	if here := len(set) - len(missing); here >= int(l.AckQuorum) {
		return ""
	}
	return fmt.Sprintf("%s needs %d of its %d replicas, but those on %s are unavailable",
		Title(l), l.AckQuorum, len(set), strings.Join(missing, ", "))
}
