package logcmd

import (
	"context"
	"fmt"
	"strings"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/replog/control"
	"github.com/gravenio/graven/replog/core"
	"github.com/gravenio/graven/replog/logopen"
)

// lossQuestion asks the user whether to give up data.
type lossQuestion struct {
	*recovery
	refuse   context.CancelCauseFunc // ends the open
	before   func()                  // to be called before anything is written to stderr
	question *ui.Question            // nil until the first question
}

// ask is the callback Options.AcceptLoss of replog. If the user refuses, the open ends. If ctx ends,
// enough replicas have returned, and no answer is needed.
func (q *lossQuestion) ask(ctx context.Context, l core.Loss) bool {
	q.before()
	g := q.givenUp(&l)
	ui.Note(q.Err, "%s", ui.Lines(g.text(q.log)))
	if l.Trim > l.Last.LSN {
		q.refuse(&logopen.RefusedLoss{Text: fmt.Sprintf("log %s begins at LSN %d, but the replica on %s ends before that: another replica is needed; nothing was changed",
			q.log, l.Trim, g.Chosen)})
		return false
	}
	if !q.yes {
		switch answer, ok := q.answer(ctx); {
		case !ok:
			return false
		case answer != q.log:
			q.refuse(&logopen.RefusedLoss{Text: fmt.Sprintf("the answer is not %s: nothing was changed", q.log)})
			return false
		}
	}
	ui.Note(q.Err, "confirmed; waiting until an ack quorum of replicas works")
	return true
}

func (q *lossQuestion) answer(ctx context.Context) (text string, ok bool) {
	if q.question == nil {
		q.question = &ui.Question{In: q.In, Out: q.Err}
	}
	return q.question.Ask(ctx, "Type the log's name to give up this data permanently: ")
}

// givenUp describes the data that a recovery gives up.
type givenUp struct {
	Chosen    string        `json:"daemon_id"` // whose replica the log continues with
	ReplicaID string        `json:"replica_id"`
	Epoch     uint64        `json:"epoch"` // where that replica ends
	LSN       uint64        `json:"lsn"`
	TrimLSN   uint64        `json:"trim_lsn"`
	Unknown   []lostReplica `json:"unknown"`
}

// lostReplica is a replica that may have had more records.
type lostReplica struct {
	DaemonID  string `json:"daemon_id"`
	ReplicaID string `json:"replica_id"`
	Detail    string `json:"detail"`
}

func (r *recovery) givenUp(l *core.Loss) *givenUp {
	id := l.Chosen.String()
	g := &givenUp{Chosen: r.names.of(id), ReplicaID: id, Epoch: l.Last.Epoch, LSN: l.Last.LSN, TrimLSN: l.Trim}
	for _, u := range l.Unknown {
		id := u.ID.String()
		g.Unknown = append(g.Unknown, lostReplica{DaemonID: r.names.of(id), ReplicaID: id, Detail: control.DescribeUnknown(u)})
	}
	return g
}

func (g *givenUp) text(log string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "Too few replicas of log %s are left to find all acknowledged records.\n", log)
	fmt.Fprintf(&b, "It begins at LSN %d, and can continue with the replica on %s, which ends at LSN %d of epoch %d.\n", g.TrimLSN, g.Chosen, g.LSN, g.Epoch)
	fmt.Fprintf(&b, "Later records are lost, even if these replicas return:\n")
	for _, u := range g.Unknown {
		fmt.Fprintf(&b, "  %s (replica %s): %s\n", u.DaemonID, u.ReplicaID, ui.Printable(u.Detail))
	}
	b.WriteString("An earlier writer that still runs can no longer commit anything.")
	return b.String()
}
