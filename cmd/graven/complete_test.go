package main

import (
	"slices"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
)

// Each flag that takes one of a few words completes them, in every command that has it.
func TestWordFlagsAreCompleted(t *testing.T) {
	t.Parallel()
	ui.VisitCommands(newRootCommand(&ui.App{}), func(c *cobra.Command) {
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if slices.Contains(ui.WordFlags, f.Name) && len(flagValues(c, f.Name)) == 0 {
				t.Errorf("%s: --%s has no values", c.CommandPath(), f.Name)
			}
		})
	})
}
