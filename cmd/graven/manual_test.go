package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
)

// Every graven command in the manual exists, and has the flags that the manual gives it.
func TestManualNamesRealCommands(t *testing.T) {
	t.Parallel()
	pages, err := filepath.Glob("../../docs/*/*.md")
	if err != nil {
		t.Fatal(err)
	}
	// A command begins a line or a code span, or follows a shell operator, and ends at the next of these.
	command := regexp.MustCompile("(?m)(?:^ *|`|[|&] |-- |bin/|ssh \\S+ )graven ([a-z][^`|&;#)\n]*)")
	root, found := newRootCommand(&ui.App{}), 0
	for _, page := range append(pages, "../../README.md") {
		if filepath.Base(page) == "commands.md" {
			continue // generated from the commands
		}
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range command.FindAllStringSubmatch(strings.ReplaceAll(string(text), "$(", "\n"), -1) {
			found++
			if err := checkCommandLine(root, m[1]); err != nil {
				t.Errorf("%s: graven %s: %v", page, m[1], err)
			}
		}
	}
	if found < 300 {
		t.Errorf("only %d commands were found", found)
	}
	for _, wrong := range []string{"volume twin v1", "volume rm v1 --force", "volumes ls"} {
		if checkCommandLine(root, wrong) == nil {
			t.Errorf("graven %s passes", wrong)
		}
	}
}

func checkCommandLine(root *cobra.Command, line string) error {
	c, rest, err := root.Find(strings.Fields(line))
	if err != nil {
		return err
	}
	if c.HasSubCommands() && len(rest) > 0 && regexp.MustCompile(`^[a-z]`).MatchString(rest[0]) {
		return fmt.Errorf("%s has no command %s", c.CommandPath(), rest[0])
	}
	c.InitDefaultHelpFlag()
	for _, word := range rest {
		name, isFlag := strings.CutPrefix(word, "--")
		if name, _, _ = strings.Cut(name, "="); isFlag && c.Flag(name) == nil {
			return fmt.Errorf("%s has no flag --%s", c.CommandPath(), name)
		}
	}
	return nil
}
