package main

import (
	"runtime/debug"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/replog"
)

func TestUnreadReplicasAreNotSaidToDiffer(t *testing.T) {
	t.Parallel()
	agrees, away, differs := replog.ReplicaReport{DaemonID: "d1", Agrees: true}, replog.ReplicaReport{DaemonID: "d2", Error: "refused"}, replog.ReplicaReport{DaemonID: "d3"}
	err := disagreement(&replog.VerifyReport{Log: "l1", Replicas: []replog.ReplicaReport{agrees, away}})
	if !strings.Contains(err.Error(), "d2 could not be read") || strings.Contains(err.Error(), "do not agree") {
		t.Error(err)
	}
	err = disagreement(&replog.VerifyReport{Log: "l1", Replicas: []replog.ReplicaReport{agrees, away, differs}})
	if !strings.Contains(err.Error(), "on d3 do not agree") || !strings.Contains(err.Error(), "d2 could not be read") {
		t.Error(err)
	}
}

// A dead host can't be drained, so nobody is told to.
func TestRemovalOfADeadHostIsExplained(t *testing.T) {
	skipShort(t)
	c := startDev(t, t.TempDir(), "--daemons", "2", "--ttl", "2s", "--pool-size", smallPool)
	must(t, "log", "create", "l1", "--replicas", "2", "--capacity", smallLog, "--api", c.api)
	pid, _ := c.agent("d2")
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	c.awaitState("d2", openapi.DaemonDown)
	_, errs, status := graven(t, nil, "daemon", "rm", "d2", "--api", c.api)
	if status != ui.ExitFailed || !strings.Contains(errs, "graven daemon rm d2 --lost") {
		t.Errorf("exit status %d\n%s", status, errs)
	}
}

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
	if got, want := must(t, "version"), "graven "+release.Version()+" ("; !strings.HasPrefix(got, want) {
		t.Errorf("%s, want %s", got, want)
	}
}
