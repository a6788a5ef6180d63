package clustercmd

import (
	"testing"

	"github.com/gravenio/graven/openapi"
)

// TestStateOfADaemon: `graven daemon ls` shows why a daemon that is up gets no new replicas.
func TestStateOfADaemon(t *testing.T) {
	t.Parallel()
	for want, d := range map[string]openapi.Daemon{
		"up":              {State: openapi.DaemonUp, Health: openapi.Health{State: openapi.HealthOK}},
		"up(degraded)":    {State: openapi.DaemonUp, Health: openapi.Health{State: openapi.HealthDegraded}},
		"up(read-only)":   {State: openapi.DaemonUp, Health: openapi.Health{State: openapi.HealthReadOnly}},
		"up(unreachable)": {State: openapi.DaemonUp, Health: openapi.Health{State: openapi.HealthUnreachable}},
		"down":            {State: openapi.DaemonDown, Health: openapi.Health{State: openapi.HealthDegraded}},
	} {
		if got := daemonState(&d); got != want {
			t.Errorf("%s with health %s is shown as %s, want %s", d.State, d.Health.State, got, want)
		}
	}
}
