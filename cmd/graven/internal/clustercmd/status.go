package clustercmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// NewStatus returns the command `graven status`.
func NewStatus(a *ui.App) *cobra.Command {
	var each, plugin bool
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show the state of the cluster",
		Long: `Show the state of the cluster. If something is wrong, the output begins with
each cause: when it began, what it affects, what to do next, and its entry in
the troubleshooting guide.

The exit status is 1 if the server is not ready, if a log is unavailable (too
few replicas have its acknowledged records), or if a volume is unavailable (none
of its complete copies can be read). Other alarms do not change the exit status.

With --check, the command is a plugin for Nagios, Icinga or Checkmk. It prints
one line, and exits with 0 if all is well, 1 for a warning, 2 if an incident is
critical or no API server answers, and 3 if it can't tell.`,
		Example: `  graven status
  graven status --alarms
  graven status --check`,
		Args: ui.Exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			rsp, s, err := readStatus(cmd.Context(), a)
			if plugin {
				return check(a, &s, err)
			}
			if err != nil {
				return err
			}
			if !cmd.Flags().Changed("alarms") {
				each = !ui.IsTerminal(a.Out) // scripts look for these lines
			}
			return errors.Join(a.Show(rsp.Body, func(t *ui.Table) { StatusRows(t, &s, ui.ServerTime(rsp.HTTPResponse), each) }), serves(&s))
		},
	}
	cmd.Flags().BoolVar(&each, "alarms", false, "also list each alarm (default unless the output is a terminal)")
	cmd.Flags().BoolVar(&plugin, "check", false, "print one line, and exit as a monitoring plugin does")
	a.OnError(cmd, func(args []string, err error) error {
		if plugin || mentionsCheck(args) { // for a plugin, the status 2 of a wrong usage would say "critical"
			return check(a, &openapi.Status{}, err)
		}
		return err
	})
	return cmd
}

func readStatus(ctx context.Context, a *ui.App) (rsp *openapi.GetStatusResponse, s openapi.Status, _ error) {
	api, err := a.Client()
	if err != nil {
		return nil, s, err
	}
	if rsp, err = apicall.Checked(api.GetStatusWithResponse(ctx)); err != nil {
		return nil, s, err
	}
	s, err = apicall.Decoded[openapi.Status](rsp.Body)
	return rsp, s, err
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

// StatusRows shows a status. With each, it also lists all alarms.
func StatusRows(t *ui.Table, s *openapi.Status, now time.Time, each bool) {
	incidentRows(t, s, now)
	ready := "ready"
	if !s.Ready {
		ready = "not ready"
	}
	t.Row("cluster", s.ClusterID)
	t.Row("server", ready+", version "+release.Number(s.Version))
	t.Row("view", fmt.Sprintf("revision %d, at most %.1f s old", s.View.Revision, s.View.LagSeconds))
	if h := s.Hosts; h != nil {
		t.Row("hosts", fmt.Sprintf("%d up, %d down", h.Total-h.Down, h.Down))
	}
	upkeepRows(t, s)
	t.Row("daemons", fmt.Sprintf("%d up, %d down, %d draining", s.Daemons.Up, s.Daemons.Down, s.Daemons.Draining))
	t.Row("space", poolsText(s.Bytes))
	if s.Bytes.Condemned > 0 {
		t.Row("to be freed", words.Size(s.Bytes.Condemned)+" of the reserved space")
	}
	if s.Bytes.Quarantined > 0 {
		t.Row("quarantined", words.Size(s.Bytes.Quarantined))
	}
	if b := s.StoreBytes; b != nil && b.Size > 0 {
		t.Row("store disks", fmt.Sprintf("%s free of %s", words.Size(b.Free), words.Size(b.Size)))
	}
	if v := s.Volumes; v != nil {
		t.Row("volumes", fmt.Sprintf("%d served, %d idle, %d being deleted; %d with alarms", v.Served, v.Idle, v.Deleting, v.Troubled))
		if v.Published > 0 {
			t.Row("published", words.Count(uint64(v.Published), "volume")+", with "+words.Count(uint64(v.ConnectedClients), "connected client"))
		}
	}
	t.Row("logs", fmt.Sprintf("%d closed, %d open, %d degraded, %d recovering, %d unavailable",
		s.Logs.Closed, s.Logs.Open, s.Logs.Degraded, s.Logs.Recovering, s.Logs.Unavailable))
	t.Row("tasks", taskText(&s.Operators))
	switch {
	case len(s.Alarms) == 0:
		t.Row("alarms", "none")
	case !each:
		t.Row("alarms", fmt.Sprintf("%d; `graven status --alarms` lists them", s.AlarmCount))
	default:
		for _, al := range s.Alarms {
			t.Row("alarm", ui.Printable(string(al.Kind)+": "+al.Detail))
		}
		if more := s.AlarmCount - len(s.Alarms); more > 0 {
			t.Row("alarms", fmt.Sprintf("%d more", more))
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

func poolsText(b openapi.ByteCounts) string {
	if b.Pools > 0 && b.Pools < b.Capacity {
		return fmt.Sprintf("%s, thin, %s promised to logs", words.Size(b.Pools), words.Size(b.Reserved))
	}
	return fmt.Sprintf("%s free of %s, %s reserved", words.Size(b.Free), words.Size(b.Capacity), words.Size(b.Reserved))
}
