package view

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
		if r.State == schema.ReplicaLearner {
			continue
		}
		members++
		if r.Lacks == "" {
			copies++
		}
	}
	return copies, members
}

// Lacks returns the Lack of each replica in the log's record. All code that counts copies uses it.
//
// The log's writer reports which replicas are complete, with each renewal and when it closes the
// log. The report holds while the writer's lease is valid, and after the close. If there is no such
// report, because the writer has vanished or sends none, the daemons' reports are compared.
// These were made at different times, so a complete replica may be taken for an incomplete one, but
// never the reverse.
func (t *Tables) Lacks(l *LogRow) []Lack {
	seen, restored := t.Evidence(l.Rec)
	acked := 0
	for _, s := range seen {
		if s.promised {
			acked++
		}
	}
	byWriter, compared := l.HasWriterReport(), l.Compared() || restored
	epoch, lsn := floor(seen, l.Rec.AckQuorum)
	out := make([]Lack, len(seen))
	for i, s := range seen {
		switch {
		case s.lack != "":
			out[i] = s.lack
		case s.learner, acked < l.Rec.AckQuorum: // nothing can have been acknowledged
		case !s.promised:
			out[i] = LackAll
		case byWriter && l.Rec.Replicas[i].Behind, compared && (s.epoch < epoch || s.lsn < lsn):
			out[i] = LackNewest
		}
	}
	return out
}

// HasWriterReport says whether the record's Behind fields are current: reported by the present
// writer, or known when it opened the log.
func (l *LogRow) HasWriterReport() bool { return l.Writer != nil || l.Rec.ReportedEpoch == l.Rec.Epoch }

// Compared says whether the daemons' reports must be compared: the log has no writer, and the last
// one ended without a final report.
func (l *LogRow) Compared() bool {
	return l.Writer == nil && (l.Rec.ClosedEpoch != l.Rec.Epoch || l.Rec.ReportedEpoch != l.Rec.Epoch)
}

// Trace is what the control plane knows about one replica.
type Trace struct {
	lack     Lack // known without comparing replicas
	learner  bool
	promised bool // its acknowledgements counted
	reported bool
	epoch    uint64
	lsn      uint64 // the durable LSN
}

// Evidence returns what is known about each replica. restored says that replicas have a higher
// epoch than the record, which was restored from a backup: replicas in state allocated may hold
// records. See EnterGeneration.
func (t *Tables) Evidence(rec *schema.LogRecord) (seen []Trace, restored bool) {
	seen = make([]Trace, len(rec.Replicas))
	for i, r := range rec.Replicas {
		s := &seen[i]
		s.learner, s.promised = r.State == schema.ReplicaLearner, r.State == schema.ReplicaPresent
		d := t.Daemons[r.DaemonID]
		if d == nil || d.Rec == nil || d.Live == nil {
			s.lack = LackDaemon
			continue
		}
		if IsUnreachable(d.Live.Rec.Health) {
			s.lack = LackReach
			continue
		}
		if slices.Contains(d.Live.Rec.Missing, r.ReplicaID) {
			s.lack = LackRegion
			continue
		}
		if sum := d.Live.Summaries[r.ReplicaID]; sum != nil {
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
func floor(seen []Trace, ackQuorum int) (epoch, lsn uint64) {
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
