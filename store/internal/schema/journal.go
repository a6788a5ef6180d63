package schema

import (
	"fmt"
	"time"
)

// JournalRecord is an entry of the journal.
type JournalRecord struct {
	Header
	JournalEntry
}

// JournalKind is the kind of a journal entry.
type JournalKind string

// JournalEntry records an event for later inspection. No decision depends on it.
type JournalEntry struct {
	EntryID string `json:"-"` // a UUIDv7, with the time of the server that wrote it; part of the key
	// Revision is the etcd revision of the transaction that wrote the entry. The journal is sorted
	// by it, because the servers' clocks may differ.
	Revision int64       `json:"-"`
	At       time.Time   `json:"at"`
	Kind     JournalKind `json:"kind"`
	LogID    string      `json:"log_id,omitempty"`
	LogName  string      `json:"log_name,omitempty"`
	// Volume is the name of the volume that the log belongs to, or "".
	Volume string `json:"volume,omitempty"`
	// DaemonID and ReplicaID are the subject; for replacements, the learner's.
	DaemonID  string    `json:"daemon_id,omitempty"`
	ReplicaID string    `json:"replica_id,omitempty"`
	Epoch     uint64    `json:"epoch,omitempty"`
	Detail    string    `json:"detail"`
	GivenUp   []GivenUp `json:"given_up,omitempty"`
	// Daemons, Volumes and Logs name the first subjects of an entry that has several.
	Daemons []string `json:"daemons,omitempty"`
	Volumes []string `json:"volumes,omitempty"`
	Logs    []string `json:"logs,omitempty"`
	// Who, Via, From and RequestID are the caller's name, authentication method, address and
	// request. They are empty for actions of the control plane itself.
	Who       string `json:"who,omitempty"`
	Via       string `json:"via,omitempty"`
	From      string `json:"from,omitempty"`
	RequestID string `json:"request_id,omitempty"`
	// Problem and Count are set for refusals: the type of the error without its prefix, and the
	// number of refusals that the entry covers.
	Problem string `json:"problem,omitempty"`
	Count   int    `json:"count,omitempty"`
}

// Place returns the key by which the journal is sorted: the etcd revision, not a clock, and
// the entry ID for entries of one transaction.
func (e *JournalEntry) Place() string { return fmt.Sprintf("%016x/%s", e.Revision, e.EntryID) }

// GivenUp is a replica that was unavailable when the log was opened with data loss accepted.
type GivenUp struct {
	ReplicaID string `json:"replica_id"`
	Detail    string `json:"detail"`
}

// OutageRecord lists outages whose start is in the journal and whose end is not. It lets a new
// leader continue where the previous leader stopped.
type OutageRecord struct {
	Header
	Kind  OutageKind       `json:"kind"`
	Since map[string]int64 `json:"since"` // by ID, in milliseconds since 1970
}

// OutageKind is the kind of resource that can become unavailable.
type OutageKind string

// The kinds of outages.
const (
	OutageDaemon  OutageKind = "daemon"  // by daemon ID
	OutageQuorum  OutageKind = "quorum"  // by log ID
	OutageGateway OutageKind = "gateway" // by volume ID
	OutageStore   OutageKind = "store"   // by volume ID
)

// ActivityRecord has the appends that writers have reported to one server during a history step.
type ActivityRecord struct {
	Header
	// Logs has, by log ID: appends, bytes, the microseconds that they took, and how many
	// milliseconds ago they began and ended.
	Logs map[string][5]int64 `json:"logs"`
	// Guests has, by the ID of a volume's log: reads, writes, the bytes of each, the microseconds that each took, the
	// throttled microseconds, the microseconds that all this covers, how many microseconds ago it ended, and for how
	// many microseconds the guest had been idle by then.
	Guests map[string][10]int64 `json:"guests,omitempty"`
}

// The kinds that the packages below store write. Package store lists all kinds.
const (
	JournalVolumeCopies          JournalKind = "volume-copies-changed"
	JournalVolumePublication     JournalKind = "volume-publication-changed"
	JournalVolumeClient          JournalKind = "volume-client-changed"
	JournalPolicyChanged         JournalKind = "policy-changed"
	JournalVolumeProtection      JournalKind = "volume-protection-changed"
	JournalLogOpened             JournalKind = "log-opened"
	JournalVolumeSnapshotCreated JournalKind = "volume-snapshot-created"
	JournalVolumeSnapshotDeleted JournalKind = "volume-snapshot-deleted"
	JournalSetAdopted            JournalKind = "set-adopted"
	JournalEtcdRestored          JournalKind = "etcd-restored"
)
