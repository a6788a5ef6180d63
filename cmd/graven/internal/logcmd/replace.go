package logcmd

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/openapi"
)

// replaceFlags are the flags of `log replace`.
type replaceFlags struct {
	from, to string
	noWait   bool
	abandon  bool
}

func newLogReplace(a *ui.App) *cobra.Command {
	var fl replaceFlags
	cmd := &cobra.Command{
		Use:   "replace NAME --from DAEMON",
		Short: "Move a replica of a log to another daemon",
		Long: `Replace the replica on --from by a new one on --to, or on a daemon that meets
the placement rules of the log. The log stays available while the new replica
is filled; the old one counts until the new one is complete. The log's writer
fills the new replica or, if there is none, the new replica's daemon.

The command waits until the replacement is complete, and fails if it was
cancelled. An interrupt stops only the command. --abandon cancels a
replacement.`,
		Example: `  graven log replace l1 --from d2
  graven log replace l1 --from d2 --to d5 --no-wait
  graven log replace l1 --abandon`,
		Args: ui.Exactly("NAME"),
	}
	f := cmd.Flags()
	f.StringVar(&fl.from, "from", "", "`DAEMON` whose replica is replaced")
	f.StringVar(&fl.to, "to", "", "`DAEMON` for the new replica (default any that fits)")
	f.BoolVar(&fl.noWait, "no-wait", false, "start the replacement and return")
	f.BoolVar(&fl.abandon, "abandon", false, "cancel the running replacement")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := fl.check(); err != nil {
			return err
		}
		api, err := a.Client()
		if err != nil {
			return err
		}
		if fl.abandon {
			return abandonReplacement(cmd.Context(), a, api, args[0])
		}
		return replace(cmd.Context(), a, api, args[0], fl)
	}
	return cmd
}

func (fl *replaceFlags) check() error {
	switch {
	case fl.abandon && (fl.from != "" || fl.to != "" || fl.noWait):
		return fault.Invalidf("--abandon takes no other flag: a log has at most one replacement")
	case fl.abandon:
		return nil
	case fl.from == "":
		return fault.Invalidf("--from is missing: name the daemon whose replica to replace, or cancel a replacement with --abandon")
	case fl.from == fl.to:
		return fault.Invalidf("--to is %s, the same as --from: name another daemon, or omit --to", fl.to)
	}
	return nil
}

func abandonReplacement(ctx context.Context, a *ui.App, api *openapi.ClientWithResponses, log string) error {
	err := ui.Remove(ctx, func(ctx context.Context) (*openapi.AbandonReplacementResponse, error) {
		return api.AbandonReplacementWithResponse(ctx, log, nil)
	})
	if err != nil {
		return err
	}
	return a.ShowValue(map[string]any{"log": log, "abandoned": true}, func(t *ui.Table) { t.Row("cancelled", "the replacement in log "+log) })
}

func replace(ctx context.Context, a *ui.App, api *openapi.ClientWithResponses, log string, fl replaceFlags) error {
	key := uuid.NewString()
	rsp, err := apicall.Checked(api.StartReplacementWithResponse(ctx, log, &openapi.StartReplacementParams{IdempotencyKey: &key},
		openapi.StartReplacementRequest{Replica: fl.from, To: fl.to}))
	if openapi.IsProblem(err, openapi.ProblemNoPlacement) {
		return fault.WithHint(err, "start a daemon that shares no failure domain with the remaining replicas; see `graven daemon ls`")
	}
	if err != nil {
		return err
	}
	l, err := apicall.Decoded[openapi.Log](rsp.Body)
	if err != nil {
		return err
	}
	learner := learnerOf(&l)
	if learner == nil {
		return fault.WithHint(fmt.Errorf("the replacement in log %s has already ended", log), "check the log with `graven log show %s`", log)
	}
	ui.Note(a.Err, "%s", startedText(&l, learner))
	if fl.noWait {
		return a.Show(rsp.Body, func(t *ui.Table) { logDetails(t, &l) })
	}
	w := replaceWait{WaitLine: ui.WaitLine{App: a}, api: api, log: log, from: fl.from, learner: *learner}
	return w.run(ctx)
}

func learnerOf(l *openapi.Log) *openapi.Replica {
	i := slices.IndexFunc(l.Replicas, func(r openapi.Replica) bool { return r.State == openapi.ReplicaLearner })
	if i < 0 {
		return nil
	}
	return &l.Replicas[i]
}

func startedText(l *openapi.Log, learner *openapi.Replica) string {
	return fmt.Sprintf("log %s: the new replica on %s replaces the one on %s; %s",
		l.Name, learner.DaemonID, ui.DaemonOf(l, learner.Replaces), carrier(l, learner))
}

// carrier says which process fills the learner.
func carrier(l *openapi.Log, learner *openapi.Replica) string {
	switch {
	case l.Writer != nil && !l.Writer.Recovering:
		return "the log's writer fills it: " + apicall.WriterName(l.Writer)
	case learner.DaemonState == openapi.DaemonDown:
		return "the log has no writer and " + learner.DaemonID + " is down: it will be filled when one of them returns"
	case l.Writer != nil:
		return "the log has no writer; an agent fills it: " + apicall.WriterName(l.Writer)
	}
	return "the log has no writer, so the agent of " + learner.DaemonID + " fills it"
}

// replacePoll is the interval between checks of the log.
const replacePoll = 500 * time.Millisecond
