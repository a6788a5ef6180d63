package volumecmd

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
)

const copyMovePoll = 500 * time.Millisecond

func newCopy(a *ui.App) *cobra.Command {
	return ui.Group("copy", "Move a volume's copies between the cluster's own disks", "", newCopyMove(a))
}

func newCopyMove(a *ui.App) *cobra.Command {
	var to string
	var noWait bool
	cmd := &cobra.Command{
		Use:   "move NAME DAEMON",
		Short: "Move one copy of a volume to another daemon's disk",
		Long: `Move the copy that a volume has on DAEMON, which can also be the ID of a copy.
If DAEMON has several parts of the volume, its largest part moves. The volume
stays available. The old copy is removed when the new copy is complete.

A task does this, and outlives the command. A repeated command waits for the
same task, and ` + "`graven operator cancel`" + ` stops it.`,
		Example: `  graven volume copy move v1 d2 --to d4
  graven volume copy move v1 d2 --no-wait`,
		Args: ui.Exactly("NAME", "DAEMON"),
	}
	cmd.Flags().StringVar(&to, "to", "", "`DAEMON` or DAEMON:NUMBER that gets the copy (default a daemon with much free space)")
	cmd.Flags().BoolVar(&noWait, "no-wait", false, "return when the task has started")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		api, err := a.Client()
		if err != nil {
			return err
		}
		if _, err := apicall.Checked(api.GetVolumeWithResponse(cmd.Context(), args[0])); err != nil {
			return apicall.VolumeHint(err)
		}
		request := openapi.MoveCopyRequest{From: strings.TrimSpace(args[1]), To: strings.TrimSpace(to)}
		task, err := apicall.Answer[openapi.OperatorStatus](
			api.MoveCopyWithResponse(apiclient.Repeatable(cmd.Context()), args[0], request))
		if err != nil {
			return err
		}
		if !noWait {
			line := ui.WaitLine{App: a}
			line.Progress(fmt.Sprintf("moving the copy of %s from %s to %s", task.Volume, task.DaemonID, task.To))
			err = line.Ended(awaitCopyMove(cmd.Context(), api, &task))
		}
		if err != nil {
			return err
		}
		return a.ShowValue(task, func(t *ui.Table) {
			t.Row("volume", task.Volume)
			t.Row("from", apicall.DiskName(task.DaemonID, task.FromDisk))
			t.Row("to", apicall.DiskName(task.To, task.ToDisk))
			t.Row("task", task.OperatorID)
			t.Row("state", task.State)
		})
	}
	return cmd
}

// awaitCopyMove updates the task until it has ended. It outlasts API servers that are down or lag behind.
func awaitCopyMove(ctx context.Context, api *openapi.ClientWithResponses, task *openapi.OperatorStatus) error {
	const maxUnknown = 20 // answers without the task; etcd was restored then
	for unknown := 0; task.State == openapi.OperatorRunning; {
		if err := wait.Sleep(ctx, copyMovePoll); err != nil {
			return fault.WithHint(err, "the move continues; stop it with `graven operator cancel %s`", task.OperatorID)
		}
		rsp, err := apicall.Checked(api.GetOperatorWithResponse(ctx, task.OperatorID))
		if err == nil && rsp.JSON200 != nil && rsp.JSON200.Attempts >= task.Attempts {
			*task = *rsp.JSON200
		}
		if openapi.IsProblem(err, openapi.ProblemNotFound) {
			if unknown++; unknown == maxUnknown {
				return fault.WithHint(err, "repeat the command")
			}
		} else if p, ok := errors.AsType[*openapi.ProblemError](err); ok && p.Problem.Status < http.StatusRequestTimeout {
			return fault.WithHint(err, "the move continues; see `graven operator ls`")
		}
	}
	if task.State != openapi.OperatorDone {
		return fmt.Errorf("the move to %s has ended as %s: %s", task.To, task.State, task.Error)
	}
	return nil
}
