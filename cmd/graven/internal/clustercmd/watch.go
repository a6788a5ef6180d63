package clustercmd

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// NewWatch returns the command `graven watch`.
func NewWatch(a *ui.App) *cobra.Command {
	since := int64(-1)
	cmd := &cobra.Command{
		Use:   "watch",
		Short: "Show changes in the cluster as they happen",
		Long: `Show changes of daemons, volumes, jobs, logs and tasks, and new entries of the
journal, until interrupted. ` + "`graven events ls`" + ` shows older entries. After a
broken connection, the command continues where it stopped. With -o json, each
line is an event of the API.`,
		Example: `  graven watch
  graven watch -o json | jq -r 'select(.kind == "daemon") | .daemon.state'
  graven watch -o json | jq -r '.operator.error // empty'`,
		Args: ui.Exactly(),
	}
	cmd.Flags().Int64Var(&since, "since", since, "show changes since this `REVISION`; -1 for now")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		client, err := a.Dialer()
		if err != nil {
			return err
		}
		w := &watcher{app: a, client: client, api: client.API(), rev: since, shown: map[string]shownLine{}, names: knownNames{}}
		err = w.follow(cmd.Context())
		if cmd.Context().Err() != nil {
			return nil // an interrupt is the normal end of a watch
		}
		return err
	}
	return cmd
}

// watcher prints events. rev is the latest revision that it has seen.
type watcher struct {
	app    *ui.App
	client *apiclient.Client
	api    *openapi.ClientWithResponses
	events *apiclient.Events
	rev    int64
	shown  map[string]shownLine // the last line for each object that exists
	names  knownNames
}

// shownLine is the last line about an object. over is set for a task that has ended, so that the
// task's deletion hours later is not shown.
type shownLine struct {
	text string
	over bool
}

// follow returns only errors that a retry does not solve.
func (w *watcher) follow(ctx context.Context) error {
	if w.rev < 0 {
		status, err := apicall.Answer[openapi.Status](w.api.GetStatusWithResponse(ctx))
		if err != nil {
			return err
		}
		w.rev = status.View.Revision
	}
	if w.app.Output == ui.OutputTable { // later events about an object may only have its ID
		now, _, err := w.everything(ctx)
		if err != nil {
			return err
		}
		for i := range now {
			w.names.learn(&now[i])
		}
	}
	w.events = w.client.Events(w.rev)
	defer w.events.Close()
	w.events.OnBreak = func(err error) { ui.Note(w.app.Err, "watch: %v; retrying", err) }
	for {
		e, err := w.events.Next(ctx)
		switch {
		case openapi.IsProblem(err, openapi.ProblemEventsGap):
			if err := w.snapshot(ctx); err != nil {
				return err
			}
			w.events.Resume(w.rev)
			continue
		case err != nil:
			return err
		}
		if err := w.print(e); err != nil {
			return err
		}
		w.rev = max(w.rev, w.events.LastEventID())
	}
}

// snapshot prints the current state, because older events are no longer available.
func (w *watcher) snapshot(ctx context.Context) error {
	ui.Note(w.app.Err, "watch: the events after revision %d are no longer available; showing the current state", w.rev)
	now, rev, err := w.everything(ctx)
	if err != nil {
		return err
	}
	w.rev = max(w.rev, rev)
	for i := range now {
		now[i].Revision = w.rev
		if err := w.print(now[i]); err != nil {
			return err
		}
	}
	return nil
}

// everything returns all objects as events, and a revision that none of them is older than, or
// 0.
func (w *watcher) everything(ctx context.Context) (now []openapi.Event, rev int64, err error) {
	saw := func(revision int64) {
		if revision > 0 && (rev == 0 || revision < rev) {
			rev = revision
		}
	}
	daemons, err := ui.AllItems[openapi.DaemonList](func(from *string, limit *int32) (openapi.Response, error) {
		rsp, err := w.api.ListDaemonsWithResponse(ctx, &openapi.ListDaemonsParams{Continue: from, Limit: limit})
		if err == nil && rsp.Headers200 != nil {
			saw(rsp.Headers200.GravenRevision)
		}
		return rsp, err
	})
	if err != nil {
		return nil, 0, err
	}
	logs, err := ui.AllItems[openapi.LogList](func(from *string, limit *int32) (openapi.Response, error) {
		rsp, err := w.api.ListLogsWithResponse(ctx, &openapi.ListLogsParams{Continue: from, Limit: limit})
		if err == nil && rsp.Headers200 != nil {
			saw(rsp.Headers200.GravenRevision)
		}
		return rsp, err
	})
	if err != nil {
		return nil, 0, err
	}
	volumes, err := ui.AllItems[openapi.VolumeList](func(from *string, limit *int32) (openapi.Response, error) {
		rsp, err := w.api.ListVolumesWithResponse(ctx, &openapi.ListVolumesParams{Continue: from, Limit: limit})
		if err == nil && rsp.Headers200 != nil {
			saw(rsp.Headers200.GravenRevision)
		}
		return rsp, err
	})
	if err != nil {
		return nil, 0, err
	}
	operators, err := ui.AllItems[openapi.OperatorList](func(from *string, limit *int32) (openapi.Response, error) {
		rsp, err := w.api.ListOperatorsWithResponse(ctx, &openapi.ListOperatorsParams{Continue: from, Limit: limit})
		if err == nil && rsp.Headers200 != nil {
			saw(rsp.Headers200.GravenRevision)
		}
		return rsp, err
	})
	if err != nil {
		return nil, 0, err
	}
	return asEvents(daemons.Items, volumes.Items, logs.Items, operators.Items), rev, nil
}

func asEvents(daemons []openapi.Daemon, volumes []openapi.Volume, logs []openapi.Log, operators []openapi.OperatorStatus) []openapi.Event {
	var now []openapi.Event
	for _, d := range daemons {
		now = append(now, openapi.Event{Kind: openapi.EventDaemon, ID: d.DaemonID, Daemon: &d})
	}
	for _, v := range volumes {
		now = append(now, openapi.Event{Kind: openapi.EventVolume, ID: v.VolumeID, Volume: &v})
	}
	for _, l := range logs {
		now = append(now, openapi.Event{Kind: openapi.EventLog, ID: l.LogID, Log: &l})
	}
	for _, o := range operators {
		now = append(now, openapi.Event{Kind: openapi.EventOperator, ID: o.OperatorID, Operator: &o})
	}
	return now
}

func (w *watcher) print(e openapi.Event) error {
	if w.app.Output == ui.OutputJSON {
		return json.NewEncoder(ui.JSONWriter{Writer: w.app.Out}).Encode(e)
	}
	w.names.learn(&e)
	text := w.names.in(eventText(&e))
	if last, ok := w.shown[key(&e)]; ok && e.Deleted && e.Kind == openapi.EventOperator {
		text = last.text + ": no longer listed"
	}
	if !w.isNew(&e, text) {
		return nil // the change does not show in the line
	}
	at := time.Now()
	if e.Journal != nil {
		at = e.Journal.At // the entry may be old
	}
	return ui.Line(w.app.Out, "%s  %-6d  %s", words.TimeIn(at, w.app.Zone()), e.Revision, text)
}

// isNew reports whether the line differs from the last line about the same object. It does not
// store journal entries: each entry comes once, and a long watch would store them all.
func (w *watcher) isNew(e *openapi.Event, text string) bool {
	if e.Kind == openapi.EventJournal {
		return true
	}
	before := w.shown[key(e)]
	if e.Deleted {
		delete(w.shown, key(e))
		return !before.over && e.Kind != openapi.EventJob // a job is deleted a day after its end
	}
	w.shown[key(e)] = shownLine{text: text, over: e.Operator != nil && taskEnded(e.Operator)}
	return before.text != text
}

func key(e *openapi.Event) string { return string(e.Kind) + "/" + e.ID }

func eventText(e *openapi.Event) string {
	switch {
	case e.Deleted && e.Kind == openapi.EventOperator:
		return "task " + e.ID + " is no longer listed"
	case e.Deleted:
		return string(e.Kind) + " " + e.ID + " deleted"
	case e.Daemon != nil:
		d := e.Daemon
		return fmt.Sprintf("daemon %s %s, %s free, %s", d.DaemonID, d.State, words.Size(d.FreeBytes),
			words.Count(uint64(d.ReplicaCount), "replica"))
	case e.Log != nil:
		l := e.Log
		text := "log " + l.Name + " " + string(l.State) + ", epoch " + strconv.FormatInt(l.Epoch, 10) + ", replicas " + ui.ReplicaText(l.Replicas)
		if l.Writer != nil {
			text += ", writer " + apicall.WriterName(l.Writer)
		}
		return text
	case e.Volume != nil:
		return volumeSummary(e.Volume)
	case e.Operator != nil:
		return taskLine(e.Operator)
	case e.Job != nil:
		return strings.TrimSuffix(fmt.Sprintf("job %s %s of volume %s %s: %s", e.Job.JobID, e.Job.Kind, e.Job.Volume, e.Job.State, ui.JobNote(e.Job)), ": ")
	case e.Journal != nil:
		return journalText(e.Journal)
	default:
		return string(e.Kind) + " " + e.ID
	}
}

// volumeSummary describes a volume in one line.
func volumeSummary(v *openapi.Volume) string {
	text := fmt.Sprintf("volume %s %s, %s", v.Name, v.State, words.Size(v.SizeBytes))
	if v.Report != nil {
		for _, f := range [][2]string{{", store: ", v.Report.StoreError}, {", damage: ", v.Report.Damage}} {
			if f[1] != "" {
				text += f[0] + f[1]
			}
		}
	}
	return text
}
