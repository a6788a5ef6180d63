package volumecmd

import (
	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/rdmaio/verbs"
)

func newUpgrade(a *ui.App) *cobra.Command {
	var transport ui.TransportFlags
	cmd := &cobra.Command{
		Use:   "upgrade NAME",
		Short: "Upgrade a volume to the newest format",
		Long: `Give a volume the newest stored format. No data is moved, and the upgrade takes
a moment. From then on, large writes go straight to the store disks, garbage
collection also merges partly used objects, and a disk of more than 1 TiB has
short checkpoints. The upgrade can't be undone; docs/reference/releases.md says
which release serves which format.

Stop the volume's gateway first, and start it again afterwards. Guests wait
meanwhile.`,
		Example: `  graven volume upgrade v1`,
		Args:    ui.Exactly("NAME"),
	}
	transport.Register(cmd.Flags(), verbs.Auto)
	var job jobFlags
	job.register(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if job.noWait {
			return job.leave(cmd.Context(), a, openapi.JobRequest{Kind: openapi.JobUpgrade, Volume: args[0]})
		}
		m, err := a.Volumes(transport)
		if err != nil {
			return err
		}
		r, err := m.WithJobs().Upgrade(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		ui.Note(a.Err, "Start the volume's gateway again.")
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
