package clustercmd

import (
	"bytes"
	"errors"
	"strings"
	"testing"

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
		{openapi.Status{Ready: true}, nil, 3, "GRAVEN UNKNOWN - the API server is too old"},
		{openapi.Status{}, errors.New("no token"), 3, "GRAVEN UNKNOWN - no token\n"},
	} {
		var out bytes.Buffer
		status := ui.ExitStatus(check(&ui.App{Streams: ui.Streams{Out: &out}}, &c.s, c.err))
		if status != c.status || !strings.HasPrefix(out.String(), c.line) || strings.Count(out.String(), "\n") != 1 {
			t.Errorf("exit status %d and %q, want %d and %q", status, &out, c.status, c.line)
		}
	}
}
