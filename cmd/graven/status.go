package main

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/gravenio/graven/internal/release"
	"github.com/spf13/cobra"

	"github.com/gravenio/graven/openapi"
)

func newStatus(a *app) *cobra.Command {
	var each bool
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show the state of the cluster",
		Long: `Show the state of the cluster. If something is wrong, the output begins with
each cause: when it began, what it affects, what to do next, and its entry in
the troubleshooting guide.

The exit status is 1 if the server is not ready, if a log is unavailable (too
few replicas have its acknowledged records), or if a volume is unavailable (none
of its complete copies can be read). Other alarms do not change the exit status.`,
		Example: `  graven status
  graven status --alarms`,
		Args: exactly(),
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
			if !cmd.Flags().Changed("alarms") {
				each = !isTerminal(a.out) // scripts look for these lines
			}
			return errors.Join(a.show(rsp.Body, func(t *table) { statusRows(t, &s, serverTime(rsp.HTTPResponse), each) }), serves(&s))
		},
	}
	cmd.Flags().BoolVar(&each, "alarms", false, "also list each alarm (default unless the output is a terminal)")
	return cmd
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

// statusRows shows a status, and with each all its alarms. A server of an older release knows no causes, so its alarms are always listed.
func statusRows(t *table, s *openapi.Status, now time.Time, each bool) {
	incidentRows(t, s, now)
	ready := "ready"
	if !s.Ready {
		ready = "not ready"
	}
	t.row("cluster", s.ClusterID)
	t.row("server", ready+", version "+release.Number(s.Version))
	for _, name := range s.OlderServers {
		t.row("older server", name+": upgrade this API server soon: it is older than 0.4.0, and a server of 0.1.0 lets commands for logs destroy volumes")
	}
	t.row("view", fmt.Sprintf("revision %d, at most %.1f s old", s.View.Revision, s.View.LagSeconds))
	if h := s.Hosts; h != nil {
		t.row("hosts", fmt.Sprintf("%d up, %d down", h.Total-h.Down, h.Down))
	}
	t.row("daemons", fmt.Sprintf("%d up, %d down, %d draining", s.Daemons.Up, s.Daemons.Down, s.Daemons.Draining))
	t.row("space", fmt.Sprintf("%s free of %s, %s reserved", humanSize(s.Bytes.Free), humanSize(s.Bytes.Capacity), humanSize(s.Bytes.Reserved)))
	if s.Bytes.Condemned > 0 {
		t.row("to be freed", humanSize(s.Bytes.Condemned)+" of the reserved space")
	}
	if s.Bytes.Quarantined > 0 {
		t.row("quarantined", humanSize(s.Bytes.Quarantined))
	}
	if b := s.StoreBytes; b != nil && b.Size > 0 {
		t.row("store disks", fmt.Sprintf("%s free of %s", humanSize(b.Free), humanSize(b.Size)))
	}
	if v := s.Volumes; v != nil {
		t.row("volumes", fmt.Sprintf("%d served, %d idle, %d being deleted; %d with alarms", v.Served, v.Idle, v.Deleting, v.Troubled))
	}
	t.row("logs", fmt.Sprintf("%d closed, %d open, %d degraded, %d recovering, %d unavailable",
		s.Logs.Closed, s.Logs.Open, s.Logs.Degraded, s.Logs.Recovering, s.Logs.Unavailable))
	t.row("tasks", taskText(&s.Operators))
	switch {
	case len(s.Alarms) == 0:
		t.row("alarms", "none")
	case !each && s.Summary != "":
		t.row("alarms", fmt.Sprintf("%d; `graven status --alarms` lists them", s.AlarmCount))
	default:
		for _, al := range s.Alarms {
			t.row("alarm", printable(string(al.Kind)+": "+al.Detail))
		}
		if more := s.AlarmCount - len(s.Alarms); more > 0 {
			t.row("alarms", fmt.Sprintf("%d more", more))
		}
	}
}

// taskText counts the tasks of the control plane, and names the server that schedules them.
func taskText(o *openapi.OperatorCounts) string {
	text := fmt.Sprintf("%d running, %d waiting, %d failed", o.Running, o.Planned, o.Failed)
	if o.Paused {
		text += ", paused"
	}
	if o.Leader == "" {
		return text + "; no leader"
	}
	return text + "; leader " + o.Leader
}
