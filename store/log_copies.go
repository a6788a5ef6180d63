package store

import (
	"slices"

	"github.com/gravenio/graven/store/internal/schema"
)

// Lack is the reason why a replica does not hold all acknowledged records. A complete copy has
// none.
type Lack string

// The reasons; a replica has the first that applies.
const (
	// LackDaemon: its daemon is down or was deleted.
	LackDaemon Lack = "down"
	// LackReach: its daemon is up, but writers can't connect to it.
	LackReach Lack = "unreachable"
	// LackRegion: its daemon is up, but can't find it.
	LackRegion Lack = "missing"
	// LackRecords: it has lost records that it once held.
	LackRecords Lack = "damaged"
	// LackAll: it was never filled, but an ack quorum of others was.
	LackAll Lack = "unfilled"
	// LackNewest: it lacks records that others hold.
	LackNewest Lack = "behind"
)

// Copies returns the number of replicas that hold all acknowledged records, and the size of the
// replica set. Neither includes a learner.
func (l *Log) Copies() (copies, members int) {
	for _, r := range l.Replicas {
		if r.State == ReplicaLearner {
			continue
		}
		members++
		if r.Lacks == "" {
			copies++
		}
	}
	return copies, members
}

// copies counts the replicas that hold all acknowledged records, except those on one daemon.
func (t *tables) copies(l *logRow, without string) int {
	n := 0
	for i, lack := range t.lacks(l) {
		if r := &l.rec.Replicas[i]; lack == "" && r.State != ReplicaLearner && r.DaemonID != without {
			n++
		}
	}
	return n
}

// lacks returns the Lack of each replica in the log's record. All code that counts copies uses it.
//
// The log's writer reports which replicas are complete, with each renewal and when it closes the
// log. The report holds while the writer's lease is valid, and after the close. If there is no such
// report, because the writer vanished or is of an older release, the daemons' reports are compared.
// These were made at different times, so a complete replica may be taken for an incomplete one, but
// never the reverse.
func (t *tables) lacks(l *logRow) []Lack {
	seen, restored := t.evidence(l.rec)
	acked := 0
	for _, s := range seen {
		if s.promised {
			acked++
		}
	}
	byWriter, compared := l.hasWriterReport(), l.compared() || restored
	epoch, lsn := floor(seen, l.rec.AckQuorum)
	out := make([]Lack, len(seen))
	for i, s := range seen {
		switch {
		case s.lack != "":
			out[i] = s.lack
		case s.learner, acked < l.rec.AckQuorum: // nothing can have been acknowledged
		case !s.promised:
			out[i] = LackAll
		case byWriter && l.rec.Replicas[i].Behind, compared && (s.epoch < epoch || s.lsn < lsn):
			out[i] = LackNewest
		}
	}
	return out
}

// hasWriterReport says whether the record's Behind fields are current: reported by the present
// writer, or known when it opened the log.
func (l *logRow) hasWriterReport() bool { return l.writer != nil || l.rec.ReportedEpoch == l.rec.Epoch }

// compared says whether the daemons' reports must be compared: the log has no writer, and the last
// one ended without a final report.
func (l *logRow) compared() bool {
	return l.writer == nil && (l.rec.ClosedEpoch != l.rec.Epoch || l.rec.ReportedEpoch != l.rec.Epoch)
}

// compares says whether one of these reports has changed and belongs to a log whose replicas are
// compared. Then it must be recorded, so that decisions are based on current reports.
func (v *View) compares(now []ReplicaSummary, before map[string]*ReplicaSummary) bool {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return slices.ContainsFunc(now, func(r ReplicaSummary) bool {
		l, old := v.t.logs[r.LogID], before[r.ReplicaID]
		return l != nil && l.compared() && (old == nil || *old != r)
	})
}

// trace is what the control plane knows about one replica.
type trace struct {
	lack     Lack // known without comparing replicas
	learner  bool
	promised bool // its acknowledgements counted
	reported bool
	epoch    uint64
	lsn      uint64 // the durable LSN
}

// evidence returns what is known about each replica. restored says that replicas have a higher
// epoch than the record, which was restored from a backup: replicas in state allocated may hold
// records. See EnterGeneration.
func (t *tables) evidence(rec *schema.LogRecord) (seen []trace, restored bool) {
	seen = make([]trace, len(rec.Replicas))
	for i, r := range rec.Replicas {
		s := &seen[i]
		s.learner, s.promised = r.State == ReplicaLearner, r.State == ReplicaPresent
		d := t.daemons[r.DaemonID]
		if d == nil || d.rec == nil || d.live == nil {
			s.lack = LackDaemon
			continue
		}
		if isUnreachable(d.live.rec.Health) {
			s.lack = LackReach
			continue
		}
		if slices.Contains(d.live.rec.Missing, r.ReplicaID) {
			s.lack = LackRegion
			continue
		}
		if sum := d.live.summaries[r.ReplicaID]; sum != nil {
			s.reported, s.epoch, s.lsn = true, sum.Epoch, sum.DurableLSN
			restored = restored || sum.Epoch > rec.Epoch
			if sum.Suspect {
				s.lack = LackRecords
			}
		}
	}
	for i := range seen {
		seen[i].promised = seen[i].promised || restored && !seen[i].learner
	}
	return seen, restored
}

// floor returns the lowest epoch and LSN with which a replica can hold all acknowledged records, by
// the daemons' reports. Each replica without a report may have been in the ack quorum.
func floor(seen []trace, ackQuorum int) (epoch, lsn uint64) {
	var epochs, lsns []uint64
	unknown := 0
	for _, s := range seen {
		switch {
		case !s.promised:
		case s.lack == "" && s.reported:
			epochs, lsns = append(epochs, s.epoch), append(lsns, s.lsn)
		default:
			unknown++
		}
	}
	if len(epochs) == 0 {
		return 0, 0
	}
	slices.Sort(epochs)
	slices.Sort(lsns)
	others := min(max(ackQuorum-unknown, 1), len(epochs))
	return epochs[len(epochs)-others], lsns[len(lsns)-others]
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
	v.mu.RLock()
	defer v.mu.RUnlock()
	l := v.t.logs[logID]
	if l == nil {
		return
	}
	lacks := v.t.lacks(l)
	for i, r := range l.rec.Replicas {
		if now := rec.Replica(r.ReplicaID); now != nil {
			now.Behind = lacks[i] == LackNewest || l.hasWriterReport() && r.Behind
		}
	}
}

// opened says whether a writer may have acknowledged records.
func (t *tables) opened(rec *schema.LogRecord) bool {
	_, restored := t.evidence(rec)
	return rec.Epoch > 0 || restored
}
