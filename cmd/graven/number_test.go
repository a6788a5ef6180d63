package main

import (
	"strings"
	"testing"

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
