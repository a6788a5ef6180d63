package store

import (
	"testing"

	"github.com/google/uuid"
)

// moveAll has three new daemons report replicas whose seals name set version 2. The daemons in the
// record report their own replicas only if they have kept them.
func (b *behind) moveAll(t *testing.T, kept bool) {
	t.Helper()
	for _, r := range b.Replicas {
		if kept {
			b.reports(t, r.DaemonID, []string{r.ReplicaID})
		} else {
			b.reports(t, r.DaemonID, nil)
		}
	}
	set := []string{uuid.NewString(), uuid.NewString(), uuid.NewString()}
	for _, id := range set {
		b.reports(t, daemon(t, b.s).DaemonID, []string{id}, seal(id, 2, set))
	}
}

func TestLeaderAdoptsOnlyTheSetsOfStrandedLogs(t *testing.T) {
	t.Parallel()
	c := serveOnH1(t)
	ctx, s := t.Context(), c.s
	reconciled, plain := makeVolume(t, s), newPatient(t, s, 0).Log
	logs := []struct {
		name string
		log  *Log
		kept bool
		want uint64 // the record's set version
	}{
		{name: "a stranded log", log: &makeVolume(t, s).Log, want: 2},
		{name: "a second stranded log", log: &makeVolume(t, s).Log, want: 2},
		{name: "an available log", log: &makeVolume(t, s).Log, kept: true, want: 1},
		{name: "the log of a reconciled volume", log: &reconciled.Log, want: 1},
		{name: "a log without a volume", log: plain, want: 1},
	}
	for _, l := range logs { // only a present replica can be missing
		writer := open(t, s, l.log.LogID, func(r *OpenLogRequest) { r.Volume = l.log != plain })
		filled := change(writer, 1)
		for _, r := range l.log.Replicas {
			filled.Present = append(filled.Present, r.ReplicaID)
		}
		c.must(made(s.SetReplicas(ctx, filled)), s.CloseLog(ctx, ref(writer)))
	}
	c.restore()
	c.must(s.ReconcileVolume(ctx, reconciled.Name, StoredVolume{}))
	restored := make([]*behind, len(logs))
	for i, l := range logs {
		restored[i] = &behind{patient: &patient{Log: l.log, s: s}, views: []*Store{s}}
		restored[i].moveAll(t, l.kept)
	}

	(&leader{s: s}).adoptStranded(ctx)

	for i, l := range logs {
		if got := restored[i].record(t).SetVersion; got != l.want {
			t.Errorf("%s has set version %d, want %d", l.name, got, l.want)
		}
	}
}
