package clustercmd

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gravenio/graven/cmd/graven/internal/cmdtest"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/openapi"
)

// eventServer answers each call of /v1/events with the next of its streams.
type eventServer struct {
	mu      sync.Mutex
	streams []func(w http.ResponseWriter, r *http.Request)
	asked   []string // Last-Event-ID of each call
}

func (s *eventServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch r.URL.Path {
	case "/v1/status":
		cmdtest.AnswerJSON(w, http.StatusOK, openapi.Status{View: openapi.ViewStatus{Revision: 7}})
	case "/v1/daemons":
		w.Header().Set("Graven-Revision", "40")
		cmdtest.AnswerJSON(w, http.StatusOK, openapi.DaemonList{Items: []openapi.Daemon{{DaemonID: "d1", State: openapi.DaemonUp}}})
	case "/v1/logs":
		w.Header().Set("Graven-Revision", "41")
		cmdtest.AnswerJSON(w, http.StatusOK, openapi.LogList{Items: []openapi.Log{}})
	case "/v1/volumes":
		w.Header().Set("Graven-Revision", "41")
		cmdtest.AnswerJSON(w, http.StatusOK, openapi.VolumeList{Items: []openapi.Volume{}})
	case "/v1/operators":
		w.Header().Set("Graven-Revision", "39") // another server, which is behind
		cmdtest.AnswerJSON(w, http.StatusOK, openapi.OperatorList{Items: []openapi.OperatorStatus{{OperatorID: "scrub-d1", Kind: openapi.PurposeScrub, State: openapi.OperatorRunning}}})
	case "/v1/events":
		s.mu.Lock()
		defer s.mu.Unlock()
		s.asked = append(s.asked, r.Header.Get("Last-Event-ID"))
		next := s.streams[0]
		if s.streams = s.streams[1:]; len(s.streams) == 0 {
			s.streams = append(s.streams, next)
		}
		next(w, r)
	}
}

// stream sends daemon events and ends.
func stream(events ...openapi.Event) func(w http.ResponseWriter, r *http.Request) {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/event-stream")
		for _, e := range events {
			b, _ := json.Marshal(e)
			fmt.Fprintf(w, "event: %s\nid: %d\ndata: %s\n\n", e.Kind, e.Revision, b)
		}
	}
}

func daemonEvent(revision int64, id string, state openapi.DaemonState) openapi.Event {
	return openapi.Event{Revision: revision, Kind: openapi.EventDaemon, ID: id, Daemon: &openapi.Daemon{DaemonID: id, State: state}}
}

// A watch goes on where a stream ended, reads the lists over a gap, shows nothing
// twice, and ends with its context.
func TestWatchResumes(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	s := &eventServer{}
	s.streams = []func(http.ResponseWriter, *http.Request){
		stream(daemonEvent(8, "d1", openapi.DaemonUp), daemonEvent(9, "d1", openapi.DaemonUp)),
		stream(daemonEvent(10, "d1", openapi.DaemonDown)),
		func(w http.ResponseWriter, _ *http.Request) {
			cmdtest.AnswerJSON(w, http.StatusGone, openapi.Problem{Type: openapi.ProblemEventsGap, Title: "gap", Status: http.StatusGone})
		},
		func(w http.ResponseWriter, r *http.Request) {
			stream(openapi.Event{Revision: 41, Kind: openapi.EventDaemon, ID: "d1", Deleted: true})(w, r)
			_ = http.NewResponseController(w).Flush()
			<-r.Context().Done()
		},
	}
	web := httptest.NewServer(s)
	defer web.Close()
	var out, errs bytes.Buffer
	until := cmdtest.WriterFunc(func(b []byte) (int, error) {
		if bytes.Contains(b, []byte("deleted")) {
			cancel()
		}
		return out.Write(b)
	})
	if status := cmdtest.Command(NewWatch).Run(ctx, []string{"watch", "--api", web.URL}, ui.Streams{Out: until, Err: &errs}); status != 0 {
		t.Errorf("exit status %d\n%s", status, errs.String())
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if got := strings.Join(s.asked, " "); got != "7 9 10 39" {
		t.Errorf("resumed behind %s, want 7 9 10 39", got)
	}
	var got []string
	for line := range strings.Lines(out.String()) {
		got = append(got, strings.Join(strings.Fields(line)[2:5], " "))
	}
	if want := "8 daemon d1,10 daemon d1,39 daemon d1,39 task scrub-d1,41 daemon d1"; strings.Join(got, ",") != want {
		t.Errorf("shown %q, want %s", got, want)
	}
	if !strings.Contains(errs.String(), "no longer available") {
		t.Errorf("the gap is not mentioned: %s", errs.String())
	}
}

// watched prints events as a watch does.
func watched(t *testing.T, output string, events ...openapi.Event) string {
	t.Helper()
	var out bytes.Buffer
	w := &watcher{app: &ui.App{Streams: ui.Streams{Out: &out}, Output: output}, shown: map[string]shownLine{}, names: knownNames{}}
	for _, e := range events {
		if err := w.print(e); err != nil {
			t.Fatal(err)
		}
	}
	return out.String()
}

// taskEvent is one about an operator in some state; in none it is deleted.
func taskEvent(state openapi.OperatorState, edit ...func(*openapi.OperatorStatus)) openapi.Event {
	e := openapi.Event{Revision: 9, Kind: openapi.EventOperator, ID: "drain-r1", Deleted: state == ""}
	if !e.Deleted {
		e.Operator = &openapi.OperatorStatus{
			OperatorID: e.ID, Kind: openapi.PurposeDrain, State: state, Reason: openapi.ReasonDraining, LogID: "7f", LogName: "l1", DaemonID: "d1",
		}
		for _, f := range edit {
			f(e.Operator)
		}
	}
	return e
}

// An operator is shown with each of its states, once, and with what it waits for and
// what went wrong. That one which has ended is no longer listed is not.
func TestWatchShowsOperators(t *testing.T) {
	t.Parallel()
	begun := func(o *openapi.OperatorStatus) { o.To, o.Attempts = "d4", 1 }
	lines := watched(t, ui.OutputTable,
		taskEvent(openapi.OperatorPlanned, func(o *openapi.OperatorStatus) { o.WaitsFor = "a daemon that fits" }),
		taskEvent(openapi.OperatorRunning, begun),
		taskEvent(openapi.OperatorRunning, begun, func(o *openapi.OperatorStatus) { o.ReplicaID = "r1" }), // nothing that is shown
		taskEvent(openapi.OperatorFailed, begun, func(o *openapi.OperatorStatus) { o.Error = "no progress" }),
		taskEvent(openapi.OperatorRunning, begun),
		taskEvent(openapi.OperatorDone, begun),
		taskEvent(""),
		taskEvent(openapi.OperatorPlanned, func(o *openapi.OperatorStatus) { o.LogName = "" }),
		taskEvent(""),
		taskEvent(""), // one that this watch knows nothing of
	)
	var got []string
	for line := range strings.Lines(lines) {
		_, text, _ := strings.Cut(strings.TrimSpace(line), "task ")
		got = append(got, text)
	}
	want := []string{
		"drain-r1 planned (draining) of log l1 on d1: waits for a daemon that fits",
		"drain-r1 running (draining) of log l1 on d1 to d4",
		"drain-r1 failed (draining) of log l1 on d1 to d4: no progress",
		"drain-r1 running (draining) of log l1 on d1 to d4",
		"drain-r1 done (draining) of log l1 on d1 to d4",
		"drain-r1 planned (draining) of log 7f on d1",
		"drain-r1 planned (draining) of log 7f on d1: no longer listed",
		"drain-r1 is no longer listed",
	}
	if !slices.Equal(got, want) {
		t.Errorf("shown\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// Lines have dates, and names in place of the IDs that an earlier event has explained.
func TestWatchNames(t *testing.T) {
	t.Parallel()
	const log, replica = "9335e82a-2af9-44d3-9823-c0f7c89c2c20", "6c45355e-91d6-47bf-bf06-6ebc03c587c1"
	const volume = "0b9e6a0e-3f57-4d0e-8f0c-5d7f6f0d8a11"
	at := time.Date(2026, 1, 31, 23, 59, 0, 0, time.UTC)
	got := watched(t, ui.OutputTable,
		openapi.Event{Kind: openapi.EventLog, ID: log, Log: &openapi.Log{Name: "l1", LogID: log, Replicas: []openapi.Replica{{ReplicaID: replica, DaemonID: "d2"}}}},
		openapi.Event{Kind: openapi.EventJournal, Journal: &openapi.JournalEntry{At: at, LogName: "l1", Kind: openapi.JournalDataLossAccepted, GivenUp: []openapi.GivenUpReplica{{ReplicaID: replica, Detail: "lost"}}}},
		openapi.Event{Kind: openapi.EventOperator, ID: "remove-replica-" + replica, Operator: &openapi.OperatorStatus{OperatorID: "remove-replica-" + replica, State: openapi.OperatorRunning, Reason: "condemned", LogID: log, DaemonID: "d2"}},
		openapi.Event{Kind: openapi.EventLog, ID: log, Deleted: true},
		openapi.Event{Kind: openapi.EventVolume, ID: volume, Volume: &openapi.Volume{Name: "v1", VolumeID: volume}},
		openapi.Event{Kind: openapi.EventLog, ID: "8", Log: &openapi.Log{Name: "v-" + volume, LogID: "8", State: openapi.LogClosed}},
	)
	for _, want := range []string{
		"2026-01-31 23:59:00Z  0       journal log l1 data-loss-accepted: ; gave up replica on d2: lost\n",
		"task remove-replica running (condemned) of log l1 on d2\n", "log l1 deleted\n",
		"log of volume v1 closed", // there is no log v-v1
	} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing in:\n%s", want, got)
		}
	}
}

// With -o json every event is a line, as the API sent it.
func TestWatchOperatorsAsJSON(t *testing.T) {
	t.Parallel()
	sent := []openapi.Event{taskEvent(openapi.OperatorDone), taskEvent(openapi.OperatorDone), taskEvent("")}
	lines := strings.Split(strings.TrimSpace(watched(t, ui.OutputJSON, sent...)), "\n")
	if len(lines) != len(sent) {
		t.Fatalf("%d lines: %q", len(lines), lines)
	}
	for i, line := range lines {
		var e openapi.Event
		if err := json.Unmarshal([]byte(line), &e); err != nil || e.Kind != openapi.EventOperator || e.Deleted != (e.Operator == nil) || e.ID != sent[i].ID {
			t.Errorf("line %d is %s: %v", i, line, err)
		}
	}
}

func TestWatchWithoutAPI(t *testing.T) {
	t.Parallel()
	var out, errs bytes.Buffer
	if status := cmdtest.Command(NewWatch).Run(context.Background(), []string{"watch", "--api", "127.0.0.1:1"}, ui.Streams{Out: &out, Err: &errs}); status != 1 {
		t.Errorf("exit status %d\n%s", status, errs.String())
	}
}

func TestWatchShowsTheJournal(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	w := &watcher{app: &ui.App{Streams: ui.Streams{Out: &out}}, shown: map[string]shownLine{}}
	entry := openapi.Event{Revision: 9, Kind: openapi.EventJournal, ID: "e1", Journal: &openapi.JournalEntry{
		At: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC), Kind: openapi.JournalDataLossAccepted, LogName: "l1", Detail: "opened without d2",
		GivenUp: []openapi.GivenUpReplica{{ReplicaID: "r2", Detail: "no answer"}},
	}}
	if err := w.print(entry); err != nil {
		t.Fatal(err)
	}
	if got := out.String(); !strings.Contains(got, "03:04:05Z  9       journal log l1 data-loss-accepted: opened without d2; gave up replica r2: no answer") {
		t.Errorf("shown as %q", got)
	}
	if len(w.shown) != 0 {
		t.Errorf("kept in mind for ever: %v", w.shown)
	}
}
