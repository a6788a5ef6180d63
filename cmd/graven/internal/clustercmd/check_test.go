package clustercmd

import (
	"bytes"
	"errors"
	"io"
	"log/slog"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/openapi"
)

func TestCheckIsAPlugin(t *testing.T) {
	t.Parallel()
	with := func(severities ...openapi.Severity) openapi.Status {
		s := openapi.Status{Ready: true, Summary: "a|b\nc", IncidentCount: len(severities)}
		for _, severity := range severities {
			s.Incidents = append(s.Incidents, openapi.Incident{Severity: severity})
		}
		return s
	}
	for _, c := range []struct {
		s      openapi.Status
		err    error
		status int
		line   string
	}{
		{with(), nil, 0, "GRAVEN OK - a/b c | incidents=0 "},
		{with(openapi.SeverityInfo), nil, 0, "GRAVEN OK - a/b c | incidents=1 "},
		{with(openapi.SeverityWarning), nil, 1, "GRAVEN WARNING - a/b c | "},
		{with(openapi.SeverityCritical, openapi.SeverityWarning), nil, 2, "GRAVEN CRITICAL - a/b c (and 1 more) | "},
		{openapi.Status{}, errors.New("no token"), 3, "GRAVEN UNKNOWN - no token\n"},
	} {
		var out bytes.Buffer
		status := ui.ExitStatus(check(&ui.App{Streams: ui.Streams{Out: &out}}, &c.s, c.err))
		if status != c.status || !strings.HasPrefix(out.String(), c.line) || strings.Count(out.String(), "\n") != 1 {
			t.Errorf("exit status %d and %q, want %d and %q", status, &out, c.status, c.line)
		}
	}
}

func TestCheckTellsItsOwnErrorsFromTheCluster(t *testing.T) {
	t.Parallel()
	untrusted := httptest.NewUnstartedServer(nil)
	untrusted.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelDebug)
	untrusted.StartTLS()
	defer untrusted.Close()
	missing, dead := filepath.Join(t.TempDir(), "missing"), " --api http://127.0.0.1:1"
	for line, want := range map[string]int{
		"status --check" + dead:                         pluginCritical,
		"status --nonsense --check" + dead:              pluginUnknown,
		"status --check=true extra" + dead:              pluginUnknown,
		"status --check -o xml" + dead:                  pluginUnknown,
		"status --check --config " + missing + dead:     pluginUnknown,
		"status --check --token-file " + missing + dead: pluginUnknown,
		"status --check --api ftp://127.0.0.1:1":        pluginUnknown,
		"status --check --api " + untrusted.URL:         pluginUnknown,
		"--nonsense status --check" + dead:              pluginUnknown,
		"--check status" + dead:                         pluginUnknown,
		"--nonsense status" + dead:                      ui.ExitUsage,
		"--nonsense --check" + dead:                     ui.ExitUsage,
		"status --check=false --nonsense" + dead:        ui.ExitUsage,
		"status --check=no --nonsense" + dead:           ui.ExitUsage,
	} {
		var out bytes.Buffer
		a, root := &ui.App{Streams: ui.Streams{Out: &out, Err: io.Discard}}, &cobra.Command{Use: "graven"}
		a.InitRoot(root)
		root.AddCommand(NewStatus(a))
		status := a.Execute(t.Context(), root, strings.Fields(line))
		if status != want || strings.HasPrefix(out.String(), "GRAVEN UNKNOWN - ") != (want == pluginUnknown) {
			t.Errorf("%s: exit status %d and %q, want %d", line, status, &out, want)
		}
	}
}
