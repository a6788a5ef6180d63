package store

import (
	"time"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
)

// DaemonState is the state of a daemon, as the control plane sees it.
type DaemonState = view.DaemonState

// The states of a daemon. A draining daemon whose lease has expired is down.
const (
	DaemonUp       = view.DaemonUp
	DaemonDown     = view.DaemonDown
	DaemonDraining = view.DaemonDraining
)

// LogState summarizes a log for display.
type LogState = view.LogState

// The states of a log. The first one that applies is used: fewer replicas than the ack quorum are
// complete; an agent is recovering the log; some replicas are incomplete; a writer has it open;
// none of these.
const (
	LogUnavailable = view.LogUnavailable
	LogRecovering  = view.LogRecovering
	LogDegraded    = view.LogDegraded
	LogOpen        = view.LogOpen
	LogClosed      = view.LogClosed
)

// ReplicaState is the state of a replica in its log's record.
type ReplicaState = schema.ReplicaState

// The states of a replica. Allocated: placed, but never opened. Present: a member of the replica
// set that may hold records. Learner: being filled as a replacement, and not counted; a log has at
// most one. A condemned replica no longer belongs to a log and is not listed.
const (
	ReplicaAllocated = schema.ReplicaAllocated
	ReplicaPresent   = schema.ReplicaPresent
	ReplicaLearner   = schema.ReplicaLearner
)

// Health is the health that a daemon reports.
type Health = schema.Health

// isDegraded means that no new replicas are placed on the daemon for now.
func isDegraded(h Health) bool { return h.Status == "degraded" }

// Addresses are the addresses at which a daemon serves clients.
type Addresses = schema.Addresses

// ReplicaSummary is a daemon's report about a replica in its pool.
type ReplicaSummary = schema.ReplicaSummary

// Daemon is a daemon in the view.
type Daemon struct {
	DaemonID    string      `json:"daemon_id"`
	PoolID      string      `json:"pool_id"`
	Incarnation uint64      `json:"incarnation"`
	State       DaemonState `json:"state"`
	// Draining is also set while State is down.
	Draining bool `json:"draining"`
	// MaintenanceUntil is when the daemon's maintenance ends; zero unless it is in maintenance.
	MaintenanceUntil time.Time `json:"maintenance_until,omitzero"`
	// NVMeAddress is where the daemon's agent accepts NVMe hosts now, or "".
	NVMeAddress string `json:"nvme_address,omitempty"`
	Addresses
	CapacityBytes int64 `json:"capacity_bytes"`
	ThinBytes     int64 `json:"thin_bytes,omitempty"` // the real size of a thin pool, for display
	// FreeBytes is the space for new replicas: the capacity less reserved and quarantined bytes,
	// and never more than the daemon has reported.
	FreeBytes        int64             `json:"free_bytes"`
	ReservedBytes    int64             `json:"reserved_bytes"`
	QuarantinedBytes int64             `json:"quarantined_bytes"`
	Media            string            `json:"media"`
	Transports       []string          `json:"transports"`
	FlushModes       []string          `json:"flush_modes"`
	Labels           map[string]string `json:"labels"`
	Version          string            `json:"version"`
	Health           Health            `json:"health"`
	LeaseTTLSeconds  int64             `json:"lease_ttl_seconds"`
	Replicas         []ReplicaSummary  `json:"replicas"`
	// Placed counts the replicas and learners that are placed on the daemon, created or not.
	Placed int `json:"placed"`
	// Condemned counts the replicas that it still has to remove. CondemnedBytes stay reserved for
	// them.
	Condemned      int      `json:"condemned"`
	CondemnedBytes int64    `json:"condemned_bytes"`
	Quarantined    []string `json:"quarantined,omitempty"`
	// Missing lists the replicas that are recorded as present here and were missing from the
	// daemon's last registration.
	Missing []string `json:"missing,omitempty"`
	// Disk is the daemon's store disk, or nil.
	Disk *DaemonDisk `json:"disk,omitempty"`
	// Disks is nil unless the daemon has several store disks. Disk then has their sums.
	Disks []DaemonDisk `json:"disks,omitempty"`
	// Identity is the principal that the ID is bound to; "" if the daemon registered without
	// authentication.
	Identity string `json:"identity,omitempty"`
	// RegisteredAt, LastSeen, ReportedAt and DownSince are wall-clock times of servers, for display
	// only. DownSince is zero while the daemon is live.
	RegisteredAt time.Time `json:"registered_at"`
	LastSeen     time.Time `json:"last_seen"`
	ReportedAt   time.Time `json:"reported_at"`
	DownSince    time.Time `json:"down_since,omitzero"`
	// Stopped says that the daemon is down after a clean shutdown.
	Stopped bool `json:"stopped,omitempty"`
	// Returns are the times of the daemon's latest returns from a crash or an expired lease; see
	// Flapping.
	Returns []time.Time `json:"returns,omitempty"`
	// ModRevision is the highest etcd revision of the daemon's keys.
	ModRevision int64 `json:"mod_revision"`
}

// Replica is one daemon's copy of a log.
type Replica = view.Replica

// Writer is the process that has a log open for appends.
type Writer = schema.Writer

// Log is a replicated log in the view.
type Log = view.Log

// Condemned is a replica that no longer belongs to a log. Its bytes stay reserved until its daemon
// has confirmed the removal.
type Condemned struct {
	DaemonID  string    `json:"daemon_id"`
	ReplicaID string    `json:"replica_id"`
	LogID     string    `json:"log_id"`
	Bytes     int64     `json:"bytes"`
	Since     time.Time `json:"since"`
}

// Step is a task for a daemon or a writer.
type Step struct {
	// OperatorID identifies the task; the result must have it.
	OperatorID string `json:"operator_id"`
	// Kind is one of the Step constants. A scrub has neither log nor replica.
	Kind      string `json:"kind"`
	LogID     string `json:"log_id"`
	ReplicaID string `json:"replica_id"`
	// SetVersion is, for a removal, the version of the log's replica set when the replica left it,
	// and otherwise the current version; 0 if unknown.
	SetVersion uint64 `json:"set_version,omitempty"`
}

// The kinds of steps.
const (
	// StepRemoveReplica: free the region of a condemned replica.
	StepRemoveReplica = "remove-replica"
	// StepRecoverLog: open a log that has no writer, fill and promote its learner if there is one,
	// and close the log. The log's record shows the result for the learner.
	StepRecoverLog = "recover-log"
	// StepScrub: read and check the whole pool.
	StepScrub = "scrub"
	// StepReplaceReplica is for a writer: fill the learner and promote it. The change of the
	// replica set is the result.
	StepReplaceReplica = "replace-replica"
)

// StepResult is the result of a step.
type StepResult struct {
	OperatorID string `json:"operator_id"`
	Kind       string `json:"kind"`
	ReplicaID  string `json:"replica_id"`
	// Done is true if the step succeeded, or there was nothing to do.
	Done bool `json:"done"`
	// Error is the reason of a failure; the step will be sent again.
	Error string `json:"error,omitempty"`
}

// Endpoint is a replica, and the daemon that a writer must connect to.
type Endpoint = view.Endpoint
