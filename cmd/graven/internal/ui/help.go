package ui

import (
	"fmt"
	"os"
	"regexp"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"
)

// emptyDefault is what pflag's help says of a list whose type it does not know, such as [names].
var emptyDefault = regexp.MustCompile(`\s+\(default\s+\[\]\)`)

func init() {
	cobra.AddTemplateFunc("dropEmptyDefaults", func(text string) string {
		return emptyDefault.ReplaceAllString(text, "")
	})
}

// WrapFlags wraps the descriptions of flags in help to the width of the terminal, and shortens the
// line that is too long for nested commands.
func WrapFlags(root *cobra.Command, width int) {
	root.SetUsageTemplate(strings.NewReplacer(
		"FlagUsages", fmt.Sprintf("FlagUsagesWrapped %d | dropEmptyDefaults", width),
		"for more information about a command", "for more about a command",
	).Replace(root.UsageTemplate()))
}

// width returns the width of the user's terminal, also if the output goes to a pager. It returns 0
// without a terminal.
func (s *Streams) width() int {
	for _, stream := range []any{s.Out, s.Err} {
		if f, ok := stream.(*os.File); ok {
			if width, _, err := term.GetSize(int(f.Fd())); err == nil {
				return width
			}
		}
	}
	return 0
}
