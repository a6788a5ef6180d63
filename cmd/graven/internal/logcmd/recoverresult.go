package logcmd

import (
	"fmt"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/replog/core"
)

// RecoverResult is the result of `log recover`.
type RecoverResult struct {
	Log       string             `json:"name"`
	LogID     string             `json:"log_id"`
	Epoch     uint64             `json:"epoch"`
	TrimLSN   uint64             `json:"trim_lsn"`
	CommitLSN uint64             `json:"commit_lsn"`
	GivenUp   *givenUp           `json:"given_up,omitempty"`
	Replicas  []recoveredReplica `json:"replicas"`
}

// recoveredReplica is the state of a replica when the log was closed.
type recoveredReplica struct {
	DaemonID   string `json:"daemon_id"`
	ReplicaID  string `json:"replica_id"`
	State      string `json:"state"`       // in the control plane: present, allocated or learner
	Stage      string `json:"stage"`       // of its session, from "away" to "member"
	TakesPart  bool   `json:"takes_part"`  // its acknowledgements count
	DurableLSN uint64 `json:"durable_lsn"` // what it has persisted in this epoch
	Lag        uint64 `json:"lag_bytes"`
	Error      string `json:"error,omitempty"` // why it is unavailable
}

// stageUnavailable is the stage of a replica without a session.
const stageUnavailable = "away"

func (r *recovery) result(w *replog.Writer) *RecoverResult {
	g := w.Grant()
	res := &RecoverResult{
		Log: g.Name, LogID: g.Log.String(), Epoch: g.Term.Epoch, TrimLSN: w.TrimLSN(), CommitLSN: w.Commit(),
	}
	if l := w.Loss(); l != nil {
		res.GivenUp = r.givenUp(l)
	}
	for _, s := range w.Status() {
		res.Replicas = append(res.Replicas, r.replica(&s))
	}
	return res
}

func (r *recovery) replica(s *core.ReplicaStatus) recoveredReplica {
	id := s.ID.String()
	out := recoveredReplica{
		DaemonID: r.names.of(id), ReplicaID: id, State: s.State.String(), Stage: s.Stage,
		TakesPart: s.Counts, DurableLSN: s.Durable, Lag: s.Lag,
	}
	if s.Stage == stageUnavailable && s.Reason != nil {
		out.Error = s.Reason.Error()
	}
	return out
}

// Unavailable returns the daemons of unavailable replicas.
func (res *RecoverResult) Unavailable() []string {
	var ids []string
	for _, r := range res.Replicas {
		if r.Stage == stageUnavailable {
			ids = append(ids, r.DaemonID)
		}
	}
	return ids
}

func (res *RecoverResult) rows(t *ui.Table) {
	t.Row("log", res.Log+" ("+res.LogID+")")
	t.Row("epoch", res.Epoch)
	t.Row("trim LSN", res.TrimLSN)
	t.Row("commit LSN", res.CommitLSN)
	if g := res.GivenUp; g != nil {
		var who []string
		for _, u := range g.Unknown {
			who = append(who, u.DaemonID)
		}
		t.Row("given up", fmt.Sprintf("the records of %s after LSN %d of epoch %d", words.List(who), g.LSN, g.Epoch))
	}
	_ = t.Flush()
	t.Row()
	t.Row("REPLICA ON", "STATE", "SESSION", "DURABLE", "BEHIND")
	part := 0
	for _, r := range res.Replicas {
		session, durable, behind := r.Stage, fmt.Sprint(r.DurableLSN), words.Size(r.Lag)
		switch {
		case r.TakesPart:
			part++
			session = "takes part"
		case r.Stage == stageUnavailable:
			durable, behind = "", ""
		}
		t.Row(r.DaemonID, r.State, session, durable, behind)
	}
	_ = t.Flush()
	for _, r := range res.Replicas {
		if r.Error != "" {
			t.Row(r.DaemonID + ": " + r.Error)
		}
	}
	t.Row(fmt.Sprintf("recovered; %d of %d replicas take part", part, len(res.Replicas)))
}
