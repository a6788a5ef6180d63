package view

import (
	"time"

	"github.com/gravenio/graven/store/internal/schema"
)

// DaemonState is the state of a daemon, as the control plane sees it.
type DaemonState string

// The states of a daemon. A draining daemon whose lease has expired is down.
const (
	DaemonUp       DaemonState = "up"
	DaemonDown     DaemonState = "down"
	DaemonDraining DaemonState = "draining"
)

// LogState summarizes a log for display. Its replicas and its writer have the details.
type LogState string

// The states of a log. The first one that applies is used: fewer replicas than the ack quorum are
// complete; an agent is recovering the log; some replicas are incomplete; a writer has it open;
// none of these.
const (
	LogUnavailable LogState = "unavailable"
	LogRecovering  LogState = "recovering"
	LogDegraded    LogState = "degraded"
	LogOpen        LogState = "open"
	LogClosed      LogState = "closed"
)

// IsReadOnly means that the daemon's pool refuses writes.
func IsReadOnly(h schema.Health) bool { return h.Status == "read-only" }

// IsUnreachable means that clients can't connect to the daemon at its address.
func IsUnreachable(h schema.Health) bool { return h.Status == "unreachable" }

// Replica is one daemon's copy of a log.
type Replica struct {
	ReplicaID string              `json:"replica_id"`
	DaemonID  string              `json:"daemon_id"`
	State     schema.ReplicaState `json:"state"`
	// Replaces is the replica that a learner replaces, or "".
	Replaces string `json:"replaces,omitempty"`
	// Missing means that the daemon is live, but can't find this replica, which should be present.
	// Its content is unknown; it does not count as empty.
	Missing bool `json:"missing,omitempty"`
	// Lacks says why the replica does not hold all acknowledged records; "" if it does, and for a
	// learner.
	Lacks Lack `json:"lacks,omitempty"`
	// DaemonState is the state of its daemon, or "" if the daemon is unknown or was deleted.
	DaemonState DaemonState `json:"daemon_state,omitempty"`
	// Reported is the daemon's last report about it, and ReportedAt its time; nil and zero if there
	// is none.
	Reported   *schema.ReplicaSummary `json:"reported,omitempty"`
	ReportedAt time.Time              `json:"reported_at,omitzero"`
}

// Log is a replicated log in the view.
type Log struct {
	LogID         string         `json:"log_id"`
	Name          string         `json:"name"`
	State         LogState       `json:"state"`
	AckQuorum     int            `json:"ack_quorum"`
	CapacityBytes int64          `json:"capacity_bytes"`
	ReplicaBytes  int64          `json:"replica_bytes"`
	SetVersion    uint64         `json:"set_version"`
	Epoch         uint64         `json:"epoch"`
	Replicas      []Replica      `json:"replicas"`
	Writer        *schema.Writer `json:"writer,omitempty"`
	CreatedAt     time.Time      `json:"created_at"`
	// Owner is the principal that created the log, and Groups are that principal's groups at the
	// time; empty without authentication.
	Owner  string   `json:"owner,omitempty"`
	Groups []string `json:"groups,omitempty"`
	// ModRevision is the etcd revision of the log's record.
	ModRevision int64 `json:"mod_revision"`
	// Placement has the rules for the log's replicas.
	Placement schema.PlacementRules `json:"placement,omitzero"`
	// Volume is the name of the volume that the log belongs to, or "".
	Volume string `json:"volume,omitempty"`
	// VolumeID is the ID of that volume.
	VolumeID string `json:"volume_id,omitempty"`
}

// Endpoint is a replica, and the daemon that a writer must connect to.
type Endpoint struct {
	ReplicaID string              `json:"replica_id"`
	DaemonID  string              `json:"daemon_id"`
	State     schema.ReplicaState `json:"state"`
	// Replaces is the replica that a learner replaces, or "".
	Replaces string `json:"replaces,omitempty"`
	// Live means that the daemon has a lease. Then the addresses are current, otherwise they are
	// the last known ones.
	Live bool `json:"live"`
	// Postponed says that the writer must not ask for the replica's replacement, because of a maintenance.
	Postponed bool `json:"postponed,omitempty"`
	schema.Addresses
}

// Limits of requests.
const (
	// MaxBytes is the limit of every size, so that sums can't overflow.
	MaxBytes = int64(1) << 50
	// MaxEpoch is the highest epoch. It is the highest integer that all JSON readers support.
	MaxEpoch = uint64(1)<<53 - 1
	// MaxReplicas is the maximum number of replicas of a log.
	MaxReplicas = 7
	// MaxInventory is the maximum number of replicas that a daemon may report.
	MaxInventory = 4096
)
