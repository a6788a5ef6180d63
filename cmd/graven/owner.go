package main

import (
	"context"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/gravenio/graven/openapi"
)

// ownerFlags say to whom a log or a volume shall belong.
type ownerFlags struct {
	owner  string
	groups []string
}

func (fl *ownerFlags) register(f *pflag.FlagSet) {
	f.StringVar(&fl.owner, "owner", "", "`CLIENT` that becomes the owner: the name in a certificate or token")
	f.StringSliceVar(&fl.groups, "group", nil, "`GROUP` whose members get the owner's rights, replacing the present groups; repeatable; \"\" for none")
}

// request returns the request for the flags that are set, or nil if none is.
func (fl *ownerFlags) request(f *pflag.FlagSet) (*openapi.SetLogOwnerRequest, error) {
	var r openapi.SetLogOwnerRequest
	if f.Changed("owner") && fl.owner == "" {
		return nil, usagef("--owner is empty: name a client")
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

// setOwner changes to whom a log belongs, with its volume, and returns the log.
func setOwner(ctx context.Context, api *openapi.ClientWithResponses, log string, r *openapi.SetLogOwnerRequest) (openapi.Log, error) {
	_, err := checked(api.SetLogOwnerWithResponse(ctx, log, nil, *r))
	for begun := time.Now(); isAgentsLog(err) && time.Since(begun) < agentTime && sleep(ctx, tendPoll/4) == nil; { // an agent repairs the volume
		_, err = checked(api.SetLogOwnerWithResponse(ctx, log, nil, *r))
	}
	switch {
	case openapi.IsProblem(err, openapi.ProblemNotFound):
		return openapi.Log{}, withHint(err, "if the log is there, the API server is too old for this command: upgrade it")
	case openapi.IsProblem(err, openapi.ProblemLogInUse):
		return openapi.Log{}, withHint(err, "stop that writer first, or only add groups")
	case err != nil:
		return openapi.Log{}, err
	}
	rsp, err := checked(api.GetLogWithResponse(ctx, log))
	if err != nil {
		return openapi.Log{}, err
	}
	return decoded[openapi.Log](rsp.Body)
}

func newLogSet(a *app) *cobra.Command {
	var fl ownerFlags
	cmd := &cobra.Command{
		Use:   "set NAME",
		Short: "Change a log's owner and groups",
		Long: `Change the client and the groups that own a log. Only its owner and admins may
do that. While a writer has the log open, groups can only be added.`,
		Example: `  graven log set l1 --owner vm-h2
  graven log set l1 --group team-a --group team-b`,
		Args: exactly("NAME"),
	}
	fl.register(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		r, err := fl.request(cmd.Flags())
		if err != nil {
			return err
		}
		if r == nil {
			return usagef("--owner or --group is missing")
		}
		api, err := a.client()
		if err != nil {
			return err
		}
		l, err := setOwner(cmd.Context(), api, args[0], r)
		if err != nil {
			return err
		}
		return a.showValue(map[string]any{"log": l.Name, "owner": l.Owner, "groups": l.Groups}, func(t *table) {
			t.row("log", l.Name)
			t.row("owner", ownerText(&l))
		})
	}
	return cmd
}
