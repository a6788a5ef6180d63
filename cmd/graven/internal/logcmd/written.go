package logcmd

import (
	"errors"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/rdmaio/card"
	"github.com/gravenio/graven/replog"
)

// writtenReplica says by which transport an append has written a replica.
type writtenReplica struct {
	DaemonID  string `json:"daemon_id"`
	ReplicaID string `json:"replica_id"`
	WrittenBy string `json:"written_by"`       // tcp or verbs; empty if it was not written
	Card      string `json:"card,omitempty"`   // of this host, with verbs
	Reason    string `json:"reason,omitempty"` // why not verbs, or why it was not written

	short string // of Reason
}

func writtenReplicas(routes []replog.ReplicaRoute) []writtenReplica {
	all := make([]writtenReplica, 0, len(routes))
	for _, r := range routes {
		w := writtenReplica{DaemonID: r.Daemon, ReplicaID: r.Replica.String(), WrittenBy: r.Transport, Card: r.Card}
		if r.Why != nil {
			w.Reason = r.Why.Error()
			w.short = w.Reason
		}
		if errors.Is(r.Why, card.ErrNoCard) { // the normal case, for which a short text is enough
			w.short = "no RDMA card here"
		}
		all = append(all, w)
	}
	return all
}

// writtenRows prints one row for all replicas with the same transport and reason.
func writtenRows(t *ui.Table, all []writtenReplica) {
	type kind struct{ by, card, why string }
	var kinds []kind
	daemons := map[kind][]string{}
	for _, r := range all {
		k := kind{r.WrittenBy, r.Card, r.short}
		if daemons[k] == nil {
			kinds = append(kinds, k)
		}
		daemons[k] = append(daemons[k], r.DaemonID)
	}
	for _, k := range kinds {
		text := words.List(daemons[k])
		if k.card != "" {
			text += ", from " + k.card
		}
		if k.why != "" {
			text += ": " + k.why
		}
		if k.by == "" {
			t.Row("not written", text)
			continue
		}
		t.Row("by "+k.by, text)
	}
}
