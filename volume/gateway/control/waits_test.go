package control

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/volume"
)

func TestWaits(t *testing.T) {
	t.Parallel()
	var flow volume.Flow
	var stalled bool
	var log bytes.Buffer
	w := NewWaits(func() volume.Flow { return flow }, func() (map[string]error, bool) {
		return map[string]error{"d3": errors.New("connection refused"), "d2": nil}, stalled
	},
		slog.New(slog.NewTextHandler(&log, nil)))
	r := New(&api{}, Gateway{}, func() volume.Stats { return volume.Stats{} }, slog.New(slog.DiscardHandler))
	r.Waiting(w)
	now := time.Now()
	w.moved = now
	for _, step := range []struct {
		flow     volume.Flow
		commits  bool
		stalled  bool
		seconds  int
		lines    int
		logged   string
		waitsFor string
		fail     bool
	}{
		{seconds: 100},
		{flow: volume.Flow{Pending: true}, commits: true, seconds: 100},
		{flow: volume.Flow{Full: true}, commits: true, seconds: 100}, // the store is slow, but it works
		{flow: volume.Flow{Pending: true}, seconds: 2},
		{flow: volume.Flow{Pending: true}, seconds: 1, lines: 1, logged: `"writes wait for replicas of the log (on d2, d3)" for=3s d3="connection refused"`, waitsFor: "replicas of the log (on d2, d3)"},
		{flow: volume.Flow{Pending: true}, seconds: 67, lines: 1, logged: "for=1m3s", waitsFor: "replicas of the log (on d2, d3)"},
		{flow: volume.Flow{Pending: true}, commits: true, seconds: 1, lines: 1, logged: `"writes go on" after=1m11s`},
		{flow: volume.Flow{Full: true}, seconds: 5, lines: 1, logged: "writes wait for the store", waitsFor: "the store, because the log is full"},
		{flow: volume.Flow{Full: true, Refusing: true}, commits: true, seconds: 5, lines: 1, logged: "writes fail", fail: true},
		{seconds: 1, lines: 1, logged: `"writes go on" after=11s`},
		{stalled: true, seconds: 3, lines: 1, logged: "writes wait for replicas", waitsFor: "replicas of the log (on d2, d3)"}, // a read was first
		{seconds: 1, lines: 1, logged: `"writes go on" after=4s`},
	} {
		log.Reset()
		for range step.seconds {
			if step.flow.Commit = flow.Commit; step.commits {
				step.flow.Commit++
			}
			flow, stalled, now = step.flow, step.stalled, now.Add(time.Second)
			w.look(now)
		}
		report := r.report()
		if strings.Count(log.String(), "\n") != step.lines || !strings.Contains(log.String(), step.logged) || report.WaitsFor != step.waitsFor || report.WritesFail != step.fail {
			t.Fatalf("%+v: %+v\n%s", step, report, &log)
		}
		if changed := report.WaitsFor != r.last.WaitsFor || report.WritesFail != r.last.WritesFail; r.isNews(&report) != changed {
			t.Errorf("%+v is news: %v", report, !changed)
		}
		r.last = report
	}
}
