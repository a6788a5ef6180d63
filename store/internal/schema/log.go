package schema

import (
	"slices"
	"time"

	"github.com/gravenio/graven/internal/volumes/hostlist"
)

// LogRecord describes a log: its replicas, its epoch, its newest writer and its owner.
type LogRecord struct {
	Header
	Name          string          `json:"name"`
	AckQuorum     int             `json:"ack_quorum"`
	CapacityBytes int64           `json:"capacity_bytes"`
	ReplicaBytes  int64           `json:"replica_bytes"`
	Replicas      []ReplicaRecord `json:"replicas"`
	SetVersion    uint64          `json:"set_version"`
	Epoch         uint64          `json:"epoch"`
	// EpochsFrom is the last epoch of the lost log that this log replaces, or 0. This log's epochs
	// continue after it.
	EpochsFrom uint64 `json:"epochs_from,omitempty"`
	Nonce      string `json:"nonce,omitempty"`
	// Generation is the cluster generation in which the log was created or last opened. If it is
	// not the current generation, the replicas may have a higher epoch than the record.
	Generation uint64 `json:"life,omitempty"`
	// Writer and TTLSeconds belong to the newest writer, which can get a new lease with them.
	// ClosedEpoch is the last epoch that was closed.
	Writer      *Writer `json:"writer,omitempty"`
	TTLSeconds  int64   `json:"ttl_seconds,omitempty"`
	ClosedEpoch uint64  `json:"closed_epoch,omitempty"`
	// LostGateway is the host of a gateway that did not close the log. It is kept until another
	// gateway opens the log.
	LostGateway *string `json:"lost_gateway,omitempty"`
	// Rewritten says that a command has opened the log to change the volume's disk, and no gateway
	// has opened the log since.
	Rewritten bool `json:"rewritten,omitempty"`
	// Tenure names the last writer that may have changed the volume's disk.
	Tenure hostlist.Tenure `json:"tenure,omitzero"`
	// ReportedEpoch is the last epoch whose writer has reported which replicas are behind.
	ReportedEpoch uint64    `json:"told_epoch,omitempty"`
	CreatedAt     time.Time `json:"created_at"`
	// Owner is the log's creator, and Groups are the creator's groups.
	Owner  string   `json:"owner,omitempty"`
	Groups []string `json:"groups,omitempty"`
	// ClientKey is the key with which the newest writer opened the log.
	ClientKey string `json:"client_key,omitempty"`
	// Placement has the placement rules, which also apply to replacements.
	Placement PlacementRules `json:"placement,omitzero"`
	// TakesJobs has the kinds of jobs that the newest writer claims, separated by commas.
	TakesJobs string `json:"takes_jobs,omitempty"`
	// WriterLevel is the last writer's release.ClientLevel, or 0.
	WriterLevel int `json:"writer_level,omitempty"`
	// Succeeds is the ID of the volume's log whose place this log is to take, or has taken, by a handover.
	Succeeds string `json:"succeeds,omitempty"`
}

// HandedTo returns the record that the log's successor has after a handover. It keeps all that this record says
// about the volume, such as its owner and its tenure.
func (l LogRecord) HandedTo(next *LogRecord) LogRecord {
	l.AckQuorum, l.CapacityBytes, l.ReplicaBytes = next.AckQuorum, next.CapacityBytes, next.ReplicaBytes
	l.Replicas, l.SetVersion, l.Placement = next.Replicas, next.SetVersion, next.Placement
	l.Epoch, l.EpochsFrom, l.Nonce, l.Generation = next.Epoch, next.EpochsFrom, next.Nonce, next.Generation
	l.Writer, l.TTLSeconds, l.ClientKey = next.Writer, next.TTLSeconds, next.ClientKey
	l.ClosedEpoch, l.ReportedEpoch = next.ClosedEpoch, next.ReportedEpoch
	l.CreatedAt, l.Succeeds = next.CreatedAt, next.Succeeds
	return l
}

// Members returns the size of the log's replica set.
func (l *LogRecord) Members() int {
	n := len(l.Replicas)
	if l.Learner() != nil {
		n--
	}
	return n
}

// OpenQuorum returns how many replicas of the set must be available to open the log: enough to find
// every acknowledged record, and an ack quorum to acknowledge new ones. To fill a replacement, the
// log must be open, so a log whose ack quorum is all its replicas can't lose any.
func (l *LogRecord) OpenQuorum() int {
	return max(l.Members()-l.AckQuorum+1, l.AckQuorum)
}

// LastEpoch returns the highest epoch of the log, or of the log that it replaces.
func (l *LogRecord) LastEpoch() uint64 { return max(l.Epoch, l.EpochsFrom) }

// KeepsRightsOf reports whether the log's previous owner and all its previous groups keep their
// rights.
func (l *LogRecord) KeepsRightsOf(before *LogRecord) bool {
	return l.Owner == before.Owner && !slices.ContainsFunc(before.Groups, func(g string) bool { return !slices.Contains(l.Groups, g) })
}

// IsRecovering says whether the log's newest writer is an agent that recovers it.
func (l *LogRecord) IsRecovering() bool { return l.Writer != nil && l.Writer.Recovering }

// EnterGeneration updates a record to the present cluster generation. After a restore, a replica
// that the record calls allocated may hold records, so it becomes present and is never created
// again.
func (l *LogRecord) EnterGeneration(generation uint64) {
	if l.Generation >= generation {
		return
	}
	l.Generation = generation
	l.Replicas = slices.Clone(l.Replicas)
	for i := range l.Replicas {
		if r := &l.Replicas[i]; r.State == ReplicaAllocated {
			r.State = ReplicaPresent
		}
	}
}

// Replica returns the replica or learner with this ID, or nil.
func (l *LogRecord) Replica(id string) *ReplicaRecord {
	return l.find(func(r *ReplicaRecord) bool { return r.ReplicaID == id })
}

// Learner returns the log's learner, or nil.
func (l *LogRecord) Learner() *ReplicaRecord {
	return l.find(func(r *ReplicaRecord) bool { return r.State == ReplicaLearner })
}

// Member returns the replica of the set with this ID or on this daemon, or nil. A learner is not in
// the set.
func (l *LogRecord) Member(id string) *ReplicaRecord {
	return l.find(func(r *ReplicaRecord) bool {
		return r.State != ReplicaLearner && (r.ReplicaID == id || r.DaemonID == id)
	})
}

func (l *LogRecord) find(is func(*ReplicaRecord) bool) *ReplicaRecord {
	for i := range l.Replicas {
		if is(&l.Replicas[i]) {
			return &l.Replicas[i]
		}
	}
	return nil
}

// RemoveReplica removes a replica from the list and returns it.
func (l *LogRecord) RemoveReplica(id string) ReplicaRecord {
	i := slices.IndexFunc(l.Replicas, func(r ReplicaRecord) bool { return r.ReplicaID == id })
	if i < 0 {
		return ReplicaRecord{}
	}
	gone := l.Replicas[i]
	l.Replicas = slices.Delete(l.Replicas, i, i+1)
	return gone
}

// RewrittenIn reports whether a command has changed the volume's disk since a gateway last opened
// the log. A record of an earlier cluster generation does not count: guests may have started since.
func (l *LogRecord) RewrittenIn(generation uint64) bool {
	return l.Rewritten && l.Generation >= generation
}

// EmptyCopySet returns a copy set with the log's placement rules and no copies.
func (l *LogRecord) EmptyCopySet() CopySetRecord {
	return CopySetRecord{FailureDomain: l.Placement.FailureDomain, Labels: l.Placement.Labels}
}

// ReplicaState is the state of a replica in its log's record.
type ReplicaState string

// The states of a replica. Allocated: placed, but never opened. Present: a member of the replica
// set that may hold records. Learner: being filled as a replacement, and not counted; a log has at
// most one. A condemned replica no longer belongs to a log and is not listed.
const (
	ReplicaAllocated ReplicaState = "allocated"
	ReplicaPresent   ReplicaState = "present"
	ReplicaLearner   ReplicaState = "learner"
)

// ReplicaRecord is a replica in its log's record.
type ReplicaRecord struct {
	ReplicaID string       `json:"replica_id"`
	DaemonID  string       `json:"daemon_id"`
	State     ReplicaState `json:"state"`
	// Replaces is the replica that a learner is to replace.
	Replaces string `json:"replaces,omitempty"`
	// JoinedSet is the set version with which this replica was promoted. It identifies a repeated
	// promotion.
	JoinedSet uint64 `json:"joined_set,omitempty"`
	// Operator is the ID of the task that added a learner.
	Operator string `json:"operator,omitempty"`
	// Behind says that the replica lacks committed records, as a writer reported or as was known
	// when the log was opened.
	Behind bool `json:"behind,omitempty"`
}

// TaskID returns the ID of the learner's task. The stored record of a learner may have none.
func (r *ReplicaRecord) TaskID(logID string) string {
	if r.Operator != "" {
		return r.Operator
	}
	return "recover-" + logID
}

// PlacementRules restrict the daemons of a log. Zero values are placement's defaults.
type PlacementRules struct {
	FailureDomain string            `json:"failure_domain,omitempty"`
	Transport     string            `json:"transport,omitempty"`
	Media         string            `json:"media,omitempty"`
	Labels        map[string]string `json:"labels,omitempty"`
}

// LogNameRecord maps a log's name to its ID.
type LogNameRecord struct {
	Header
	LogID string `json:"log_id"`
}

// Writer is the process that has a log open for appends.
type Writer struct {
	WriterID   string    `json:"writer_id"`
	Name       string    `json:"name,omitempty"`
	Host       string    `json:"host,omitempty"`
	PID        int       `json:"pid,omitempty"`
	Role       string    `json:"role,omitempty"` // why a recovering writer has the log open
	Epoch      uint64    `json:"epoch"`
	Recovering bool      `json:"recovering,omitempty"`
	Since      time.Time `json:"since"`
	Identity   string    `json:"identity,omitempty"` // the name in its certificate or token
}

// WriterRecord is the current writer of a log. It expires with the writer's lease.
type WriterRecord struct {
	Header
	Writer
	TTLSeconds int64 `json:"ttl_seconds"`
	// KeepsClones says that the writer deletes no snapshot for which a clone waits. Only 0.12.0 reads it.
	KeepsClones bool `json:"keeps_clones,omitempty"`
}

// CondemnedRecord is a replica that has left its log. Its bytes stay reserved until its daemon has
// removed the replica.
type CondemnedRecord struct {
	Header
	LogID string    `json:"log_id"`
	Bytes int64     `json:"bytes"`
	Since time.Time `json:"since"`
	// SetVersion is the version of the log's set that the replica left. After a rollback the
	// replica may be a member of a later set; then its daemon keeps it.
	SetVersion uint64 `json:"set_version,omitempty"`
}
