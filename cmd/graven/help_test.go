package main

import (
	"bytes"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
)

// Help fits into a terminal of 80 columns, and shows no empty default.
func TestHelpFitsTerminal(t *testing.T) {
	t.Parallel()
	root := newRootCommand(&ui.App{})
	ui.WrapFlags(root, 80)
	ui.VisitCommands(root, func(c *cobra.Command) {
		if c.Name() == "completion" || c.HasParent() && c.Parent().Name() == "completion" {
			return // its text is cobra's
		}
		var out bytes.Buffer
		c.SetOut(&out)
		if err := c.Help(); err != nil {
			t.Error(err)
		}
		if strings.Contains(out.String(), "[])") {
			t.Errorf("%s shows an empty list as a default", c.CommandPath())
		}
		for line := range strings.Lines(out.String()) {
			if n := utf8.RuneCountInString(strings.TrimRight(line, "\n")); n > 80 {
				t.Errorf("%s: %d columns: %s", c.CommandPath(), n, line)
			}
		}
	})
}
