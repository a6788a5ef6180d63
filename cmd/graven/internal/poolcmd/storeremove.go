package poolcmd

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

func newStoreRemove(a *ui.App) *cobra.Command {
	var yes bool
	cmd := &cobra.Command{
		Use:   "remove DAEMON COPY",
		Short: "Remove a copy that no volume lists",
		Long: `Have an agent remove a copy that no volume lists, with all its data.
` + "`graven daemon show`" + ` lists such copies. They are left when etcd was restored, or
when a disk was unavailable while its volume was deleted.

Such a copy may be all that is left of a volume: ` + "`graven store ls`" + ` names the
volumes, and ` + "`graven volume adopt`" + ` takes them back. The command asks for the
copy's ID.`,
		Example: `  graven store remove d4 4f1c0e6a-2b51-4f0e-8a57-0d2f0f6f8b11`,
		Args:    ui.Exactly("DAEMON", "COPY"),
	}
	cmd.Flags().BoolVar(&yes, "yes", false, "don't ask")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !yes && !ui.IsTerminal(a.In) {
			return fault.Invalidf("the command asks for the copy's ID, but standard input is not a terminal: confirm with --yes")
		}
		api, err := a.Client()
		if err != nil {
			return err
		}
		if !yes {
			d, err := apicall.Answer[openapi.Daemon](api.GetDaemonWithResponse(cmd.Context(), args[0]))
			if err != nil {
				return err
			}
			if d.Store != nil {
				if i := slices.IndexFunc(d.Store.Unlisted, func(c openapi.UnlistedCopy) bool { return c.CopyID == args[1] }); i >= 0 {
					c := &d.Store.Unlisted[i]
					ui.Note(a.Err, "This deletes a copy of volume %s (%s) on %s.", c.VolumeID, words.Size(c.Bytes), args[0])
				}
			}
			if err := a.Confirm(cmd.Context(), "copy's ID", args[1]); err != nil {
				return err
			}
		}
		if _, err := apicall.Checked(api.RemoveStoredCopyWithResponse(cmd.Context(), args[0], args[1])); err != nil {
			return err
		}
		return a.ShowValue(map[string]any{"daemon_id": args[0], "copy_id": args[1]}, func(t *ui.Table) {
			t.Row(fmt.Sprintf("%s removes copy %s after its next report", args[0], args[1]))
		})
	}
	return cmd
}
