package clustercmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/openapi"
)

// The exit statuses of a monitoring plugin.
const (
	pluginOK = iota
	pluginWarning
	pluginCritical
	pluginUnknown
)

// check prints a status, or the error in its place, as the plugins of Nagios and Icinga do.
func check(a *ui.App, s *openapi.Status, err error) error {
	state, text := pluginState(s, err)
	// A bar would begin the performance data.
	text = strings.ReplaceAll(ui.Printable(strings.Join(strings.Fields(text), " ")), "|", "/")
	line := fmt.Sprintf("GRAVEN %s - %s", [...]string{"OK", "WARNING", "CRITICAL", "UNKNOWN"}[state], text)
	if err == nil {
		line += fmt.Sprintf(" | incidents=%d alarms=%d daemons_down=%d", s.IncidentCount, s.AlarmCount, s.Daemons.Down)
	}
	fmt.Fprintln(a.Out, line)
	if state == pluginOK {
		return nil
	}
	return ui.Exit(state)
}

func pluginState(s *openapi.Status, err error) (state int, text string) {
	switch {
	case ui.IsType[*apiclient.NoAnswerError](err), openapi.IsProblem(err, openapi.ProblemUnavailable):
		return pluginCritical, err.Error()
	case err != nil:
		return pluginUnknown, err.Error()
	}
	has := func(severity openapi.Severity) bool {
		return slices.ContainsFunc(s.Incidents, func(in openapi.Incident) bool { return in.Severity == severity })
	}
	if text = s.Summary; s.IncidentCount > 1 && (has(openapi.SeverityCritical) || has(openapi.SeverityWarning)) {
		text += fmt.Sprintf(" (and %d more)", s.IncidentCount-1)
	}
	switch {
	case s.Summary == "":
		return pluginUnknown, "the API server is too old to report incidents: upgrade it"
	case has(openapi.SeverityCritical) || serves(s) != nil:
		return pluginCritical, text
	case has(openapi.SeverityWarning):
		return pluginWarning, text
	}
	return pluginOK, text
}
