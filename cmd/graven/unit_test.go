package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/openapi"
)

func TestTrimSteps(t *testing.T) {
	t.Parallel()
	var s trimSteps
	s.last = 100
	s.mark(150, 100) // too near
	s.mark(200, 100)
	s.mark(299, 100)
	s.mark(420, 100)
	var got []uint64
	for lsn, ok := s.next(); ok; lsn, ok = s.next() {
		got = append(got, lsn)
	}
	if want := []uint64{200, 420}; !slices.Equal(got, want) {
		t.Errorf("steps %v, want %v", got, want)
	}
}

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

func TestLastLine(t *testing.T) {
	t.Parallel()
	name := t.TempDir() + "/log"
	if got := lastLine(name); got != "" {
		t.Errorf("of no file: %q", got)
	}
	writeFile(t, name, strings.Repeat("level=INFO\n", 4000)+"error: first\nhint: x\nerror: pool is locked\nhint: y\n")
	if got := lastLine(name); got != "pool is locked" {
		t.Errorf("got %q", got)
	}
}
