package ui

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/pflag"

	"github.com/gravenio/graven/openapi"
)

// OwnerFlags set the owner and the groups of a log or a volume.
type OwnerFlags struct {
	owner  string
	groups []string
}

// Register adds --owner and --group.
func (fl *OwnerFlags) Register(f *pflag.FlagSet) {
	f.StringVar(&fl.owner, "owner", "", "`CLIENT` that becomes the owner: the name in a certificate or token")
	f.StringSliceVar(&fl.groups, "group", nil, "`GROUP` whose members get the owner's rights, replacing the present groups; repeatable; \"\" for none")
}

// Request returns the request for the flags that are set, or nil if none is.
func (fl *OwnerFlags) Request(f *pflag.FlagSet) (*openapi.SetLogOwnerRequest, error) {
	var r openapi.SetLogOwnerRequest
	if f.Changed("owner") && fl.owner == "" {
		return nil, Usagef("--owner is empty: name a client")
	}
	r.Owner = fl.owner
	if f.Changed("group") {
		r.Groups = append([]string{}, fl.groups...) // not nil, which would leave them as they are
	}
	if r.Owner == "" && r.Groups == nil {
		return nil, nil
	}
	return &r, nil
}

// An agent that repairs a volume has the volume's log open. SetOwner waits for repairTime, and
// retries at intervals of repairPoll.
const (
	repairTime = time.Minute
	repairPoll = time.Second / 4
)

// heldByAgent reports whether a request has failed because an agent has the log open.
func heldByAgent(err error) bool {
	p, ok := errors.AsType[*openapi.ProblemError](err)
	return ok && p.Problem.Type == openapi.ProblemLogInUse && p.Problem.Writer != nil && p.Problem.Writer.Recovering
}

// SetOwner changes the owner and the groups of a log and its volume, and returns the log.
func SetOwner(ctx context.Context, api *openapi.ClientWithResponses, log string, r *openapi.SetLogOwnerRequest) (openapi.Log, error) {
	_, err := Checked(api.SetLogOwnerWithResponse(ctx, log, nil, *r))
	for begun := time.Now(); heldByAgent(err) && time.Since(begun) < repairTime && Sleep(ctx, repairPoll) == nil; {
		_, err = Checked(api.SetLogOwnerWithResponse(ctx, log, nil, *r))
	}
	switch {
	case openapi.IsProblem(err, openapi.ProblemNotFound):
		return openapi.Log{}, WithHint(err, "if the log is there, the API server is too old for this command: upgrade it")
	case openapi.IsProblem(err, openapi.ProblemLogInUse):
		return openapi.Log{}, WithHint(err, "stop that writer first, or only add groups")
	case err != nil:
		return openapi.Log{}, err
	}
	rsp, err := Checked(api.GetLogWithResponse(ctx, log))
	if err != nil {
		return openapi.Log{}, err
	}
	return Decoded[openapi.Log](rsp.Body)
}
