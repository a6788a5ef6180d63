package apicall

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/jobkind"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
)

// CommandWriter is the name of a log's writer while a command has the log's volume open.
const CommandWriter = jobkind.CommandWriter

// AgentTime is how long a command waits for an agent that has opened a volume to repair it, and
// AgentPoll is how often the command tries again meanwhile.
const (
	AgentTime = time.Minute
	AgentPoll = 250 * time.Millisecond
)

// Members returns the replica set: all replicas but a learner.
func Members(l *openapi.Log) []openapi.Replica {
	return slices.DeleteFunc(slices.Clone(l.Replicas), func(r openapi.Replica) bool { return r.State == openapi.ReplicaLearner })
}

// IsUnavailable reports whether the control plane knows that a replica can't be used.
func IsUnavailable(r *openapi.Replica) bool {
	return r.DaemonState == openapi.DaemonDown || r.Missing || r.Lacks == openapi.LacksReach || r.Lacks == openapi.LacksDaemon
}

// IsHeldByAgent reports whether a request was refused because an agent repairs the log.
func IsHeldByAgent(err error) bool {
	p, ok := errors.AsType[*openapi.ProblemError](err)
	return ok && p.Problem.Type == openapi.ProblemLogInUse && p.Problem.Writer != nil && p.Problem.Writer.Recovering
}

func isHeldByCommand(err error) bool {
	p, ok := errors.AsType[*openapi.ProblemError](err)
	return ok && p.Problem.Type == openapi.ProblemLogInUse && p.Problem.Writer != nil && p.Problem.Writer.Name == CommandWriter
}

// SetOwner changes the owner of a log and of its volume, and returns the log.
func SetOwner(ctx context.Context, api *openapi.ClientWithResponses, log string, r *openapi.SetLogOwnerRequest) (openapi.Log, error) {
	return setOwner(ctx, api, log, nil, r)
}

// ChangeGroups adds and removes groups of a log. It keeps the other groups, also those that another client adds
// meanwhile.
func ChangeGroups(
	ctx context.Context, api *openapi.ClientWithResponses, log string, add, remove []string,
) (openapi.Log, error) {
	const attempts = 20
	for attempt := 1; ; attempt++ {
		rsp, err := Checked(api.GetLogWithResponse(ctx, log))
		if err != nil {
			return openapi.Log{}, err
		}
		l, err := Decoded[openapi.Log](rsp.Body)
		if err != nil {
			return l, err
		}
		groups := ChangedGroups(l.Groups, add, remove)
		unchanged := &openapi.SetLogOwnerParams{IfMatch: new(rsp.HTTPResponse.Header.Get("ETag"))}
		l, err = setOwner(ctx, api, log, unchanged, &openapi.SetLogOwnerRequest{Groups: groups})
		if attempt == attempts || !openapi.IsProblem(err, openapi.ProblemPreconditionFailed) {
			return l, err
		}
	}
}

// ChangedGroups returns the groups after a change; never nil, which in a request would leave them as they are.
func ChangedGroups(present, add, remove []string) []string {
	groups := append([]string{}, add...)
	for _, name := range present {
		if !slices.Contains(add, name) && !slices.Contains(remove, name) {
			groups = append(groups, name)
		}
	}
	return groups
}

func setOwner(
	ctx context.Context, api *openapi.ClientWithResponses, log string,
	params *openapi.SetLogOwnerParams, r *openapi.SetLogOwnerRequest,
) (openapi.Log, error) {
	_, err := Checked(api.SetLogOwnerWithResponse(ctx, log, params, *r))
	for begun := time.Now(); IsHeldByAgent(err) && time.Since(begun) < AgentTime && wait.Sleep(ctx, AgentPoll) == nil; { // an agent repairs the volume
		_, err = Checked(api.SetLogOwnerWithResponse(ctx, log, params, *r))
	}
	switch {
	case openapi.IsProblem(err, openapi.ProblemLogInUse):
		return openapi.Log{}, fault.WithHint(err, "stop that writer first, or only add groups")
	case err != nil:
		return openapi.Log{}, err
	}
	return Answer[openapi.Log](api.GetLogWithResponse(ctx, log))
}
