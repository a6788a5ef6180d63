package main

import (
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/openapi"
)

func newStatus(a *app) *cobra.Command {
	return &cobra.Command{
		Use:   "status",
		Short: "Show the state of the cluster",
		Long: `Show the state of the cluster. The exit status is 1 if the server is not ready,
if a log is unavailable (too few replicas have its acknowledged records), or if
a volume is (none of its complete copies can be read). Other alarms do not
change the exit status.`,
		Example: `  graven status`,
		Args:    exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			api, err := a.client()
			if err != nil {
				return err
			}
			rsp, err := checked(api.GetStatusWithResponse(cmd.Context()))
			if err != nil {
				return err
			}
			s, err := decoded[openapi.Status](rsp.Body)
			if err != nil {
				return err
			}
			return errors.Join(a.show(rsp.Body, func(t *table) { statusRows(t, &s) }), serves(&s))
		},
	}
}

// serves returns an error if the server, a log or a volume is unavailable.
func serves(s *openapi.Status) error {
	switch n := s.Logs.Unavailable; {
	case !s.Ready:
		return errors.New("the server is not ready")
	case n == 1:
		return errors.New("a log is unavailable")
	case n > 1:
		return fmt.Errorf("%d logs are unavailable", n)
	}
	if slices.ContainsFunc(s.Alarms, func(al openapi.Alarm) bool { return al.Kind == openapi.AlarmVolumeUnavailable }) {
		return errors.New("a volume is unavailable")
	}
	return nil
}

func statusRows(t *table, s *openapi.Status) {
	ready := "ready"
	if !s.Ready {
		ready = "not ready"
	}
	t.row("cluster", s.ClusterID)
	t.row("server", ready+", version "+s.Version)
	for _, name := range s.OlderServers {
		t.row("older server", name+": upgrade this API server soon; one from before volumes lets commands for logs destroy them")
	}
	t.row("view", fmt.Sprintf("revision %d, at most %.1f s old", s.View.Revision, s.View.LagSeconds))
	t.row("daemons", fmt.Sprintf("%d up, %d down, %d draining", s.Daemons.Up, s.Daemons.Down, s.Daemons.Draining))
	t.row("space", fmt.Sprintf("%s free of %s, %s reserved", humanSize(s.Bytes.Free), humanSize(s.Bytes.Capacity), humanSize(s.Bytes.Reserved)))
	if s.Bytes.Condemned > 0 {
		t.row("to be freed", humanSize(s.Bytes.Condemned)+" of the reserved space")
	}
	if s.Bytes.Quarantined > 0 {
		t.row("quarantined", humanSize(s.Bytes.Quarantined))
	}
	t.row("logs", fmt.Sprintf("%d closed, %d open, %d degraded, %d recovering, %d unavailable",
		s.Logs.Closed, s.Logs.Open, s.Logs.Degraded, s.Logs.Recovering, s.Logs.Unavailable))
	t.row("tasks", operatorText(&s.Operators))
	if len(s.Alarms) == 0 {
		t.row("alarms", "none")
	}
	for _, al := range s.Alarms {
		t.row("alarm", string(al.Kind)+": "+al.Detail)
	}
}

// operatorText counts the tasks of the control plane, and names the server that schedules them.
func operatorText(o *openapi.OperatorCounts) string {
	text := fmt.Sprintf("%d running, %d waiting, %d failed", o.Running, o.Planned, o.Failed)
	if o.Paused {
		text += ", paused"
	}
	if o.Leader == "" {
		return text + "; no leader"
	}
	return text + "; leader " + o.Leader
}
