package logcmd

import (
	"fmt"
	"time"

	"github.com/gravenio/graven/replog"
)

// lackingText says how many replicas have all committed records, and why the other replicas don't.
// It returns "" if all replicas are complete.
func lackingText(lacking []replog.LackingReplica, members int) string {
	if len(lacking) == 0 {
		return ""
	}
	text := fmt.Sprintf("%d of %d have all committed records; not", members-len(lacking), members)
	for i, r := range lacking {
		if i > 0 {
			text += ","
		}
		text += " " + r.Daemon
		if r.Reason != nil {
			text += fmt.Sprintf(" (%v)", r.Reason)
		}
	}
	return text
}

// replicaCheckInterval is how often a running append checks its replicas. Each must have the
// records that were committed at the check before.
const replicaCheckInterval = time.Second

// watchReplicas calls tell when the number of complete replicas changes, until done is closed.
func watchReplicas(w *replog.Writer, done <-chan struct{}, tell func(text string)) {
	tick := time.NewTicker(replicaCheckInterval)
	defer tick.Stop()
	lacked := 0
	for before := w.Commit(); ; before = w.Commit() {
		select {
		case <-tick.C:
		case <-done:
			return
		}
		lacking, members := w.Lacking(before)
		switch {
		case w.Err() != nil || len(lacking) == lacked:
			continue
		case len(lacking) == 0:
			tell(fmt.Sprintf("all %d replicas have all committed records again", members))
		default:
			tell("replicas: " + lackingText(lacking, members))
		}
		lacked = len(lacking)
	}
}
