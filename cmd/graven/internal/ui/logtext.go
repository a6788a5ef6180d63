package ui

import (
	"fmt"
	"strings"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/replog/logopen"
)

// ReplicaText lists the daemons of the replicas, and marks learners and deficient replicas.
func ReplicaText(replicas []openapi.Replica) string {
	text := ""
	for i, r := range replicas {
		if i > 0 {
			text += ","
		}
		text += r.DaemonID
		switch {
		case r.State == openapi.ReplicaLearner:
			text += "(learner)"
		case r.Lacks != "":
			text += "(" + string(r.Lacks) + ")"
		}
	}
	return text
}

// OwnerText names the log's owner and groups.
func OwnerText(l *openapi.Log) string {
	if len(l.Groups) == 0 {
		return l.Owner
	}
	return l.Owner + ", and the groups " + strings.Join(l.Groups, ", ")
}

// ReplicaRows adds a table with the log's replicas.
func ReplicaRows(t *Table, l *openapi.Log) {
	_ = t.w.Flush()
	t.Row()
	t.Row("REPLICA ON", "DAEMON", "STATE", "EPOCH", "TRIM", "DURABLE", "REPORTED")
	for _, r := range l.Replicas {
		state := string(r.State)
		if r.Replaces != "" {
			state += " for " + DaemonOf(l, r.Replaces)
		}
		if r.Lacks != "" && r.Lacks != openapi.LacksDaemon { // the column DAEMON shows that
			state += ", " + string(r.Lacks)
		}
		if r.Reported == nil {
			t.Row(r.DaemonID, r.DaemonState, state, "", "", "", "")
			continue
		}
		if r.Reported.UnwrittenBytes > 0 {
			state += ", " + logopen.WrittenText(r.Reported) + " written"
		}
		if d := r.Reported.Damage; d != "" {
			state += fmt.Sprintf(": damaged from LSN %d (%s)", r.Reported.DamageLSN, d)
		}
		reported := ""
		if r.ReportedAt != nil {
			reported = t.Stamp(*r.ReportedAt)
		}
		t.Row(r.DaemonID, r.DaemonState, state, r.Reported.Epoch, r.Reported.TrimLSN, r.Reported.DurableLSN, reported)
	}
}

// DaemonOf returns the daemon of a replica, or the replica's ID if the log does not list it.
func DaemonOf(l *openapi.Log, replicaID string) string {
	for _, r := range l.Replicas {
		if r.ReplicaID == replicaID {
			return r.DaemonID
		}
	}
	return replicaID
}
