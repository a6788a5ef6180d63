package main

import (
	"github.com/spf13/cobra"

	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/volume/format"
)

// newestFormat is the format that `volume upgrade` gives a volume.
const newestFormat = format.Version2

func newVolumeUpgrade(a *app) *cobra.Command {
	fl := serveFlags{replaceAfter: defaultReplaceAfter}
	cmd := &cobra.Command{
		Use:   "upgrade NAME",
		Short: "Give a volume of an older release the newest format",
		Long: `Give a volume that an older release has made the newest format. Its data stay
where they are, and it takes a moment. From then on, all space in its store that
the disk no longer needs is freed, and releases that don't know the format can't
serve the volume any more.

Stop the volume's gateway first, and start it again afterwards. Guests wait
meanwhile.`,
		Example: `  graven volume upgrade v1`,
		Args:    exactly("NAME"),
	}
	fl.way.register(cmd.Flags(), verbs.Auto)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		log, err := newLogger(a.logTo(), "warn")
		if err != nil {
			return err
		}
		g := gateway{app: a, serveFlags: fl, log: log, upgrade: true, brief: true}
		return g.with(cmd.Context(), args[0], func() error {
			if err := g.close(cmd.Context()); err != nil {
				return err
			}
			note(a.err, "Start the volume's gateway again.")
			return a.showValue(map[string]any{"volume": g.record.Name, "format_version": newestFormat}, func(t *table) {
				t.row("volume", g.record.Name)
				t.row("format", newestFormat)
			})
		})
	}
	return cmd
}
