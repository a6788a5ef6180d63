package clustercmd

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/settings"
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
	case isUnanswered(err), openapi.IsProblem(err, openapi.ProblemUnavailable):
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
	case has(openapi.SeverityCritical) || serves(s) != nil:
		return pluginCritical, text
	case has(openapi.SeverityWarning):
		return pluginWarning, text
	}
	return pluginOK, text
}

// isUnanswered reports whether all API servers have failed. If the cause lies with this client, such as in its
// certificates or its proxy, the cluster may be well.
func isUnanswered(err error) bool {
	none, ok := errors.AsType[*apiclient.NoAnswerError](err)
	return ok && !slices.ContainsFunc(none.Attempts, func(a apiclient.Attempt) bool {
		name, _ := errors.AsType[*net.DNSError](a.Err)
		return ui.IsCertificateError(a.Err) || ui.IsType[*apiclient.ProxyError](a.Err) || name != nil && name.IsNotFound
	})
}

// mentionsCheck finds the flag in a command line that could not be parsed.
func mentionsCheck(args []string) bool {
	return slices.ContainsFunc(args, func(arg string) bool {
		value, hasValue := strings.CutPrefix(arg, "--check=")
		isSet, err := settings.ParseBool(value)
		return arg == "--check" || hasValue && (isSet || err != nil)
	})
}
