package logcmd

import (
	"time"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/replog"
)

// appendLatency breaks down the latency of the appends by phase.
type appendLatency struct {
	Phases  []phaseLatency `json:"phases"`
	Slowest []slowAppend   `json:"slowest"`
}

type phaseLatency struct {
	Phase       string  `json:"phase"`
	MeanSeconds float64 `json:"mean_seconds"`
	P50Seconds  float64 `json:"p50_seconds"`
	P99Seconds  float64 `json:"p99_seconds"`
}

type slowAppend struct {
	LSN     uint64             `json:"lsn"`
	At      time.Time          `json:"at"`
	Seconds float64            `json:"seconds"`
	Phases  map[string]float64 `json:"phase_seconds"`
}

func latencyOf(l replog.Latency) *appendLatency {
	out := &appendLatency{Phases: []phaseLatency{}, Slowest: []slowAppend{}}
	for _, p := range replog.Phases() {
		d := &l.Phases[p]
		if d.Count > 0 {
			out.Phases = append(out.Phases, phaseLatency{
				Phase: p.String(), MeanSeconds: d.Sum.Seconds() / float64(d.Count),
				P50Seconds: d.Quantile(0.5).Seconds(), P99Seconds: d.Quantile(0.99).Seconds(),
			})
		}
	}
	for _, s := range l.Slowest {
		one := slowAppend{LSN: s.LSN, At: s.At.UTC(), Seconds: s.Total.Seconds(), Phases: map[string]float64{}}
		for _, p := range replog.Phases() {
			one.Phases[p.String()] = s.Phases[p].Seconds()
		}
		out.Slowest = append(out.Slowest, one)
	}
	return out
}

func (l *appendLatency) rows(t *ui.Table) {
	text := func(seconds float64) string {
		return ui.RoundDuration(time.Duration(seconds * float64(time.Second))).String()
	}
	_ = t.Flush()
	t.Row()
	t.Row("PHASE", "MEAN", "P50", "P99")
	for _, p := range l.Phases {
		t.Row(p.Phase, text(p.MeanSeconds), text(p.P50Seconds), text(p.P99Seconds))
	}
	_ = t.Flush()
	t.Row()
	t.Row("SLOWEST", "AT", "QUEUE", "SEND", "PERSIST", "QUORUM", "LSN")
	for _, s := range l.Slowest {
		row := []any{text(s.Seconds), s.At.Format("15:04:05.000Z")}
		for _, p := range replog.Phases() {
			row = append(row, text(s.Phases[p.String()]))
		}
		t.Row(append(row, s.LSN)...)
	}
}
