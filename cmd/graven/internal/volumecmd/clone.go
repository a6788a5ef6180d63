package volumecmd

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/volume/manage"
)

// newClone returns `volume create --from` in the form that rbd and zfs have.
func newClone(a *ui.App) *cobra.Command {
	create := newCreate(a)
	cmd := &cobra.Command{
		Use:   "clone VOLUME@SNAPSHOT NAME",
		Short: "Create a volume that begins as a snapshot",
		Long: `Create a copy-on-write clone of a snapshot. No data is copied, so it takes a
moment. This is ` + "`graven volume create NAME --from VOLUME@SNAPSHOT`.",
		Example: `  graven volume clone v1@monday v2
  graven volume clone v1@monday v2 --size 20GiB`,
		Args: ui.Exactly("VOLUME@SNAPSHOT", "NAME"),
	}
	create.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden && !slices.Contains([]string{"from", "store", "format", "no-space-check"}, f.Name) {
			cmd.Flags().AddFlag(f)
		}
	})
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		from, name := args[0], args[1]
		if strings.Contains(name, "@") && !strings.Contains(from, "@") { // in the order of `volume create`
			from, name = name, from
		}
		if _, err := manage.ParseSnapshotName(from); err != nil {
			return fault.WithHint(err, "a clone begins as a snapshot: take one with `graven volume snapshot create`")
		}
		if err := create.Flags().Set("from", from); err != nil {
			return err
		}
		return create.RunE(cmd, []string{name})
	}
	return cmd
}
