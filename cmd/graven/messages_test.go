package main

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"runtime/debug"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/replog"
)

// What is advised follows from why there was no answer.
func TestNoAnswerIsExplained(t *testing.T) {
	t.Parallel()
	nothing := http.NotFoundHandler()
	plain, secured := httptest.NewServer(nothing), httptest.NewTLSServer(nothing)
	defer plain.Close()
	defer secured.Close()
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	for _, tt := range []struct{ api, want string }{
		{secured.URL, "--tls-ca"},
		{strings.Replace(plain.URL, "http:", "https:", 1), "write http://"},
		{silent.Addr().String(), "firewall"},
		{"127.0.0.1:1", "graven dev"},
		{"http://no.invalid:1", "host's name"},
	} {
		a := &app{endpoints: tt.api}
		list, err := parseEndpoints(a.endpoints)
		if err != nil {
			t.Fatal(err)
		}
		o, err := a.apiOptions(list, nil)
		if err != nil {
			t.Fatal(err)
		}
		if tt.want == "firewall" {
			o.Timeout = time.Millisecond
		}
		c, err := apiclient.New(list, o)
		if err != nil {
			t.Fatal(err)
		}
		_, err = c.API().GetStatusWithResponse(t.Context())
		c.Close()
		var out strings.Builder
		report(&out, "graven status", "", err)
		if !strings.Contains(out.String(), "hint: ") || !strings.Contains(out.String(), tt.want) || tt.want != "graven dev" && strings.Contains(out.String(), "start a cluster") {
			t.Errorf("%s: %s", tt.api, out.String())
		}
	}
	if got := noAnswerHint(fmt.Errorf("open: %w", errTimeout)); !strings.Contains(got, "--timeout") {
		t.Errorf("after --timeout: %s", got)
	}
}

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
	if status != exitFailed || !strings.Contains(errs, "graven daemon rm d2 --lost") {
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
