package main

import (
	"runtime/debug"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/test/e2e"
)

func TestVersionOfAnInstalledProgram(t *testing.T) {
	t.Parallel()
	at := func(version string, settings ...debug.BuildSetting) string {
		commit, date := stamped(&debug.BuildInfo{Main: debug.Module{Version: version}, Settings: settings}, unstamped, unstamped)
		return commit + " " + date
	}
	vcs := []debug.BuildSetting{{Key: "vcs.revision", Value: "c0ffee"}, {Key: "vcs.time", Value: "2026-01-02T03:04:05Z"}}
	for _, tt := range [][2]string{
		{at("v1.2.3"), "unknown unknown"},
		{at("(devel)", vcs...), "c0ffee 2026-01-02T03:04:05Z"},
		{at("v0.0.0-20260102030405-abcdef012345"), "abcdef012345 2026-01-02T03:04:05Z"},
		{at("v1.2.4-0.20260102030405-abcdef012345+dirty"), "abcdef012345 2026-01-02T03:04:05Z"},
	} {
		if got, want := tt[0], tt[1]; got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
	if commit, date := stamped(&debug.BuildInfo{Main: debug.Module{Version: "v1.2.3"}, Settings: vcs}, "beef", "today"); commit != "beef" || date != "today" {
		t.Errorf("what the linker said became %s %s", commit, date)
	}
	// This program was built without the Makefile's linker flags.
	if got, want := e2e.Must(t, "version"), "graven "+release.Version()+" ("; !strings.HasPrefix(got, want) {
		t.Errorf("%s, want %s", got, want)
	}
}
