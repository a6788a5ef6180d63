package volumecmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/rdmaio/verbs"
)

func newUpgrade(a *ui.App) *cobra.Command {
	var transport ui.TransportFlags
	cmd := &cobra.Command{
		Use:   "upgrade NAME",
		Short: "Upgrade a volume to a newer format",
		Long: `Open a volume that no gateway serves, which gives it the newest stored format.
Every open does that, so you need this command only for a volume that stays
idle. No data is moved, and the upgrade takes a moment.`,
		Example: `  graven volume upgrade v1`,
		Args:    ui.Exactly("NAME"),
	}
	transport.Register(cmd.Flags(), verbs.Auto)
	version := cmd.Flags().Int32("format", 2, "`FORMAT` that the volume gets at least: 2 or 3")
	var job jobFlags
	job.register(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := ui.OneOf("format", fmt.Sprint(*version), "2", "3"); err != nil {
			return err
		}
		if job.noWait {
			request := openapi.JobRequest{Kind: openapi.JobUpgrade, Volume: args[0]}
			if *version != 2 { // the default of the job
				request.FormatVersion = *version
			}
			return job.leave(cmd.Context(), a, request)
		}
		m, err := a.Volumes(transport)
		if err != nil {
			return err
		}
		r, err := m.WithJobs().UpgradeTo(cmd.Context(), args[0], int(*version))
		if err != nil {
			return err
		}
		return a.ShowValue(map[string]any{"volume": r.Volume, "format_version": r.FormatVersion, "short_checkpoints": r.ShortCheckpoints}, func(t *ui.Table) {
			t.Row("volume", r.Volume)
			t.Row("format", r.FormatVersion)
			if r.ShortCheckpoints {
				t.Row("checkpoints", "short")
			}
		})
	}
	return cmd
}
