package volumecmd

import (
	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
)

func newRename(a *ui.App) *cobra.Command {
	return &cobra.Command{
		Use:   "rename NAME NEW-NAME",
		Short: "Give a volume another name",
		Long: `Give a volume another name. Its snapshots and clones stay. Stop its gateway
first, because the gateway's socket and export carry the name.`,
		Example: `  graven volume rename v1 template`,
		Args:    ui.Exactly("NAME", "NEW-NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			m, err := a.Volumes(ui.TransportFlags{})
			if err != nil {
				return err
			}
			r, err := m.Rename(cmd.Context(), args[0], args[1])
			if err != nil {
				return err
			}
			return a.ShowValue(map[string]any{"volume": r.Volume, "former_name": r.FormerName}, func(t *ui.Table) {
				t.Row("volume", r.Volume)
				t.Row("former name", r.FormerName)
			})
		},
	}
}
