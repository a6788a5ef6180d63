package volumecmd

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/cmd/graven/internal/jobcmd"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/volume/manage"
)

func newFlatten(a *ui.App) *cobra.Command {
	rate := ui.Size(64 << 20)
	var transport ui.TransportFlags
	cmd := &cobra.Command{
		Use:   "flatten NAME",
		Short: "Make a clone independent of its origins",
		Long: `Copy the objects that a clone and its snapshots share with its origins. The
clone is then an ordinary volume, and can be moved. A deleted origin disappears
with its last clone.

In an encrypted volume, this also encrypts the blocks of a plain origin, even if
the volume is no clone any more.

A job does this while the volume is used. The volume's gateway takes the job.
For an idle volume, an agent takes it, or this command if no agent reaches the
store. The job outlives the command, and a repeated command waits for the same
job.

A volume that has clones of its own can't be flattened, and a volume can't be
cloned during its flatten.`,
		Example: `  graven volume flatten v2
  graven volume flatten v2 --rate 16MiB --no-wait`,
		Args: ui.Exactly("NAME"),
	}
	cmd.Flags().Var(&rate, "rate", "how fast objects are copied, in bytes a second")
	transport.Register(cmd.Flags(), verbs.Auto)
	var job jobFlags
	job.register(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := checkRate("--rate", rate); err != nil {
			return err
		}
		o, err := a.VolumeOptions(transport)
		if err != nil {
			return err
		}
		m, err := a.VolumesWith(o)
		if err != nil {
			return err
		}
		request := openapi.JobRequest{Kind: openapi.JobFlatten, Volume: args[0], BytesPerSecond: int64(rate)}
		if job.noWait {
			return job.leave(cmd.Context(), a, request)
		}
		r, err := flatten(cmd.Context(), a, m, request)
		if err != nil {
			return err
		}
		v, err := m.Find(cmd.Context(), r.Volume)
		if err == nil && v.Plaintext != "" && v.Plaintext != openapi.PlaintextNone {
			ui.Note(a.Err, "warning: a part of volume %s may still be plain: repeat the command", v.Name)
		}
		return a.ShowValue(map[string]any{"volume": r.Volume, "copied_bytes": r.Copied}, func(t *ui.Table) {
			t.Row("volume", r.Volume)
			t.Row("copied", words.Size(r.Copied))
		})
	}
	return cmd
}

// flatten waits for a new or an unfinished job. If the cluster takes no job, the manager flattens an
// idle volume. The manager also accepts a volume that is no clone, and explains other conflicts.
func flatten(ctx context.Context, a *ui.App, m *manage.Manager, r openapi.JobRequest) (*manage.FlattenResult, error) {
	job, err := jobcmd.StartOrJoin(ctx, a, r)
	if job == nil && (errors.Is(err, apiclient.ErrNoJobs) || openapi.IsProblem(err, openapi.ProblemConflict)) {
		result, err := m.Flatten(ctx, r.Volume, manage.FlattenOptions{Rate: r.BytesPerSecond})
		if errors.Is(err, manage.ErrInUse) {
			err = fault.WithHint(err, "stop the gateway, and repeat the command")
		}
		return result, err
	}
	if job == nil {
		return nil, apicall.VolumeHint(err)
	}
	if job, err = jobcmd.Await(ctx, a, m, job.JobID); err != nil {
		return nil, err
	}
	result := &manage.FlattenResult{Result: manage.Result{Volume: job.Volumes[0].Name}}
	if job.Result != nil {
		result.Copied = job.Result.Bytes
	}
	return result, nil
}
