package logcmd

import (
	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
)

func newLogSet(a *ui.App) *cobra.Command {
	var fl ui.OwnerFlags
	cmd := &cobra.Command{
		Use:   "set NAME",
		Short: "Change a log's owner and groups",
		Long: `Change the client and the groups that own a log. Only its owner and admins may
do that. While a writer has the log open, groups can only be added.`,
		Example: `  graven log set l1 --owner vm-h2
  graven log set l1 --group team-a --group team-b`,
		Args: ui.Exactly("NAME"),
	}
	fl.Register(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		r, err := fl.Request(cmd.Flags())
		if err != nil {
			return err
		}
		if r == nil {
			return fault.Invalidf("--owner or --group is missing")
		}
		api, err := a.Client()
		if err != nil {
			return err
		}
		l, err := apicall.SetOwner(cmd.Context(), api, args[0], r)
		if err != nil {
			return err
		}
		return a.ShowValue(map[string]any{"log": l.Name, "owner": l.Owner, "groups": l.Groups}, func(t *ui.Table) {
			t.Row("log", l.Name)
			t.Row("owner", ui.OwnerText(&l))
		})
	}
	return cmd
}
