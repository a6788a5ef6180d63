package store

import (
	"slices"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
)

// Lack is the reason why a replica does not hold all acknowledged records.
type Lack = view.Lack

// The reasons; a replica has the first that applies.
const (
	// LackDaemon: its daemon is down or was deleted.
	LackDaemon = view.LackDaemon
	// LackReach: its daemon is up, but writers can't connect to it.
	LackReach = view.LackReach
	// LackRegion: its daemon is up, but can't find it.
	LackRegion = view.LackRegion
	// LackRecords: it has lost records that it once held.
	LackRecords = view.LackRecords
	// LackAll: it was never filled, but an ack quorum of others was.
	LackAll = view.LackAll
	// LackNewest: it lacks records that others hold.
	LackNewest = view.LackNewest
)

// copies counts the replicas that hold all acknowledged records, except those on one daemon.
func (t *tables) completeReplicas(l *view.LogRow, without string) int {
	n := 0
	for i, lack := range t.Lacks(l) {
		if r := &l.Rec.Replicas[i]; lack == "" && r.State != ReplicaLearner && r.DaemonID != without {
			n++
		}
	}
	return n
}

// compares says whether one of these reports has changed and belongs to a log whose replicas are
// compared. Then it must be recorded, so that decisions are based on current reports.
func (v *View) compares(now []ReplicaSummary, before map[string]*ReplicaSummary) bool {
	v.core.RLock()
	defer v.core.RUnlock()
	return slices.ContainsFunc(now, func(r ReplicaSummary) bool {
		l, old := v.t.Logs[r.LogID], before[r.ReplicaID]
		return l != nil && l.Compared() && (old == nil || *old != r)
	})
}

// applyCopyReport records which replicas hold all that the writer has committed, as it reports, and
// says whether the record changes. A replica that was never filled needs no report.
func applyCopyReport(l *schema.LogRecord, w *WriterRef) bool {
	if w.Copies == nil {
		return false
	}
	changed, behind := false, false
	known := w.Untouched && l.ClosedEpoch == w.Epoch-1 && l.ReportedEpoch >= w.Epoch-1
	l.Replicas = slices.Clone(l.Replicas)
	for i := range l.Replicas {
		r := &l.Replicas[i]
		is := r.State == ReplicaPresent && !slices.Contains(w.Copies, r.ReplicaID) && (r.Behind || !known)
		changed, behind = changed || is != r.Behind, behind || is
		r.Behind = is
	}
	changed = changed || behind && l.ReportedEpoch != w.Epoch // otherwise the epoch of the report does not matter
	l.ReportedEpoch = w.Epoch
	return changed
}

// carryOverBehind copies what is known about the replicas into the record of a new epoch, where it
// holds until the new writer reports.
func (v *View) carryOverBehind(logID string, rec *schema.LogRecord) {
	v.core.RLock()
	defer v.core.RUnlock()
	l := v.t.Logs[logID]
	if l == nil {
		return
	}
	lacks := v.t.Lacks(l)
	for i, r := range l.Rec.Replicas {
		if now := rec.Replica(r.ReplicaID); now != nil {
			now.Behind = lacks[i] == LackNewest || l.HasWriterReport() && r.Behind
		}
	}
}

// opened says whether a writer may have acknowledged records.
func (t *tables) opened(rec *schema.LogRecord) bool {
	_, restored := t.Evidence(rec)
	return rec.Epoch > 0 || restored
}
