package main

import (
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"
)

// wrapFlags wraps the descriptions of flags in help to the width of the terminal, and shortens the line that is too long for nested commands.
func wrapFlags(root *cobra.Command, width int) {
	root.SetUsageTemplate(strings.NewReplacer(
		"FlagUsages", fmt.Sprintf("FlagUsagesWrapped %d", width), "for more information about a command", "for more about a command",
	).Replace(root.UsageTemplate()))
}

// width is that of the user's terminal, also if the output goes to a pager; 0 without a terminal.
func (s *streams) width() int {
	for _, stream := range []any{s.out, s.err} {
		if f, ok := stream.(*os.File); ok {
			if width, _, err := term.GetSize(int(f.Fd())); err == nil {
				return width
			}
		}
	}
	return 0
}
