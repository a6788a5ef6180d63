package main

import (
	"errors"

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
		Short: "Upgrade a volume to the newest format",
		Long: `Upgrade a volume from an older release to the newest format. No data is moved,
and the upgrade takes a moment. From then on, garbage collection also
merges partly used objects, and a disk of more than 1 TiB has shorter
checkpoints. Release 0.2.0 can't serve the volume any more, and releases before
0.5.0 can't serve a disk of more than 1 TiB.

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
		g := gateway{app: a, serveFlags: fl, log: log, upgrade: true, shorten: true, brief: true}
		return g.with(cmd.Context(), args[0], func() error {
			short, err := g.vol.Shorten(cmd.Context())
			if err := errors.Join(err, g.close(cmd.Context())); err != nil {
				return err
			}
			note(a.err, "Start the volume's gateway again.")
			return a.showValue(map[string]any{"volume": g.record.Name, "format_version": newestFormat, "short_checkpoints": short}, func(t *table) {
				t.row("volume", g.record.Name)
				t.row("format", newestFormat)
				if short {
					t.row("checkpoints", "short")
				}
			})
		})
	}
	return cmd
}
