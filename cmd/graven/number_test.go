package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
)

// Whole numbers are what people take them for, whichever way Go writes others.
func TestWholeNumbers(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"3": "3", "010": "10", "08": "8", "0": "0", "-0": "0", " 7 ": "7",
		"0x3": "must be a whole number", "1_000": "must be a whole number", "three": "must be a whole number",
		"99999999999": "out of range",
	} {
		cmd, _, err := newRootCommand(&ui.App{}).Find([]string{"log", "create"})
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		if err := cmd.ParseFlags([]string{"--replicas", text}); err != nil {
			got = err.Error()
		} else {
			got = cmd.Flags().Lookup("replicas").Value.String()
		}
		if got != want && (!strings.Contains(want, " ") || !strings.Contains(got, want)) {
			t.Errorf("--replicas %q: %s, want %s", text, got, want)
		}
	}
}

// A script may pass the lines of a file, as in --except "$(cat keep.txt)".
func TestListsTakeAllLines(t *testing.T) {
	t.Parallel()
	ui.VisitCommands(newRootCommand(&ui.App{}), func(cmd *cobra.Command) {
		cmd.LocalNonPersistentFlags().VisitAll(func(f *pflag.Flag) {
			list, ok := f.Value.(pflag.SliceValue)
			if !ok || f.Value.Type() != "stringSlice" {
				return
			}
			err := f.Value.Set("a\r\n\nb,c\n")
			if got := list.GetSlice(); err != nil || !slices.Equal(got, []string{"a", "b", "c"}) {
				t.Errorf("%s --%s: got %q, %v", cmd.CommandPath(), f.Name, got, err)
			}
			if err := f.Value.Set(`a"b`); err == nil || strings.Contains(err.Error(), "parse error") {
				t.Errorf("%s --%s with a stray quotation mark: got %v", cmd.CommandPath(), f.Name, err)
			}
		})
	})
}
