package store

import (
	"time"

	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/schema"
)

// RegisterRequest is a daemon's registration.
type RegisterRequest struct {
	DaemonID    string            `json:"daemon_id"`
	PoolID      string            `json:"pool_id"`
	Incarnation uint64            `json:"incarnation"`
	Addresses                     // TCPAddr and TCPPort are required.
	Capacity    int64             `json:"capacity_bytes"`
	ThinBytes   int64             `json:"thin_bytes,omitempty"` // the real size of a thin pool, for display
	Free        int64             `json:"free_bytes"`
	Media       string            `json:"media"`
	Transports  []string          `json:"transports"`
	FlushModes  []string          `json:"flush_modes"`
	Labels      map[string]string `json:"labels"`
	Version     string            `json:"version"`
	Health      Health            `json:"health"`
	Replicas    []ReplicaSummary  `json:"replicas"`
	// Seals has the newest seals of the replicas whose set version is above 1.
	Seals []SealReport `json:"seals,omitempty"`
	// LeaseTTL is rounded up to whole seconds; zero selects the store's default.
	LeaseTTL time.Duration `json:"lease_ttl"`
	// KeysVersion is the version of the grant keys that the daemon has stored, or 0.
	KeysVersion uint64 `json:"keys_version,omitempty"`
	// Mark is the highest revision watermark that the daemon has received; zero for none.
	Mark EtcdMark `json:"etcd_mark,omitzero"`
}

// Verdict says what a daemon must do with a replica in its inventory.
type Verdict string

// The verdicts. A quarantined replica is kept and listed, but not served.
const (
	VerdictKeep       Verdict = "keep"
	VerdictRemove     Verdict = "remove"
	VerdictQuarantine Verdict = "quarantine"
)

// ReplicaVerdict is the verdict on one replica of the inventory.
type ReplicaVerdict struct {
	ReplicaID string  `json:"replica_id"`
	LogID     string  `json:"log_id"`
	Verdict   Verdict `json:"verdict"`
	// SetVersion, with VerdictRemove, is as in Step.
	SetVersion uint64 `json:"set_version,omitempty"`
}

// Registration is the answer to Register.
type Registration struct {
	LeaseTTL   time.Duration
	RenewEvery time.Duration
	// Replicas has one verdict for each replica of the inventory, in its order.
	Replicas []ReplicaVerdict
	// Missing has the IDs of replicas that the daemon should have but did not report.
	Missing []string
	// With ClusterID and Grants the daemon can check grants without the control plane.
	ClusterID string
	Grants    GrantRules
	Revision  int64
	// Mark replaces the revision watermark that the daemon has.
	Mark EtcdMark
}

// HeartbeatRequest renews a daemon's lease.
type HeartbeatRequest struct {
	DaemonID    string
	Incarnation uint64
	// Free is the pool's free space in bytes.
	Free   int64
	Health Health
	// Addresses replace the registered ones if TCPPort is not zero.
	Addresses Addresses
	// Replicas has the current summaries; nil leaves the recorded ones unchanged.
	Replicas []ReplicaSummary
	Results  []StepResult
	// KeysVersion is the version of the grant keys that the daemon has stored; 0 leaves the
	// recorded one unchanged.
	KeysVersion uint64
	// Mark is the highest revision watermark that the daemon has received; zero for none.
	Mark EtcdMark
}

// HeartbeatAnswer is the answer to Heartbeat.
type HeartbeatAnswer struct {
	LeaseTTL    time.Duration
	RenewEvery  time.Duration
	Steps       []Step
	NewReplicas []NewReplica
	Grants      GrantRules
	Revision    int64
	// Mark replaces the daemon's revision watermark if it is higher.
	Mark EtcdMark
	// Untried has daemons that can't dial their own address. The receiving daemon should dial them.
	Untried []UntriedDaemon
	// AuditRound changes when daemons must report their disks immediately, to receive new audits.
	AuditRound int64
}

// UntriedDaemon is a daemon that can't dial its own address, so another daemon must probe it.
type UntriedDaemon struct {
	DaemonID string
	TCPAddr  string
	TCPPort  int
}

// CreateLogRequest creates a log on the given daemons.
type CreateLogRequest struct {
	Name string `json:"name"`
	// Daemons has 1 to 7 different daemon IDs.
	Daemons       []string `json:"daemons"`
	AckQuorum     int      `json:"ack_quorum"`
	CapacityBytes int64    `json:"capacity_bytes"`
	// Down names those of Daemons that may be down. The others must be an ack quorum.
	Down []string `json:"-"`
	// Placement has the rules by which the daemons were chosen. They also apply to replacements.
	Placement PlacementRules `json:"placement,omitzero"`
	// With an IdempotencyKey, a repeated request returns the first answer; "" is none. The key
	// can't be used for another request. Requests are compared by RequestHash if it is set,
	// otherwise by all fields except the daemons, which placement may choose differently for the
	// repetition.
	IdempotencyKey string `json:"-"`
	RequestHash    string `json:"-"`
}

// OpenLogRequest requests the log's next epoch.
type OpenLogRequest struct {
	// Log is a log's ID or name.
	Log  string `json:"log"`
	Name string `json:"name"`
	Host string `json:"host"`
	PID  int    `json:"pid"`
	// Takeover opens the log even if another writer's lease is valid.
	Takeover bool `json:"takeover"`
	// TakeoverFrom is the ID of the only writer from which the request may take over the log.
	TakeoverFrom string `json:"takeover_from,omitempty"`
	// Volume is set by a volume's gateway. Others can't open the volume's log, except to recover
	// it.
	Volume bool `json:"volume,omitempty"`
	// Clone and KeepsClones matter only to 0.12.0, with whose servers the request must have the same hash.
	Clone       bool `json:"clone,omitempty"`
	KeepsClones bool `json:"keeps_clones,omitempty"`
	// HostEntry is the gateway's entry in the volume's list of hosts, and Writes says that its
	// guest waits with a write; see package hostlist.
	HostEntry string `json:"host_entry,omitempty"`
	Writes    bool   `json:"writes,omitempty"`
	// Socket is the path at which that gateway serves the volume.
	Socket string `json:"socket,omitempty"`
	// Holder and TenureEpoch are set by that gateway; see hostlist.Tenure.Admits.
	Holder      string `json:"holder,omitempty"`
	TenureEpoch uint64 `json:"tenure_epoch,omitempty"`
	// Rewrites is set by a command that changes the contents of the volume's disk; see
	// VolumeHosts.Rewritten.
	Rewrites bool `json:"rewrites,omitempty"`
	// ClientLevel is the caller's release.ClientLevel, which the log's record keeps.
	ClientLevel int `json:"client_level,omitempty"`
	// Role says why a recovering writer opens the log. It is no part of the request's identity.
	Role string `json:"-"`
	// TakesJobs has the kinds of jobs that a gateway claims, separated by commas.
	TakesJobs string `json:"takes_jobs,omitempty"`
	// Recovering is set by an agent that opens the log to recover it. A client can open the log
	// meanwhile without Takeover.
	Recovering bool `json:"recovering"`
	// MinEpoch is the lowest acceptable epoch. The new epoch is at least MinEpoch, and above the
	// recorded one.
	MinEpoch uint64 `json:"min_epoch"`
	// LeaseTTL is rounded up to whole seconds; zero selects the store's default.
	LeaseTTL time.Duration `json:"lease_ttl"`
	// ClientKey is the SHA-256 of the writer's SubjectPublicKeyInfo in lower-case hexadecimal, if
	// the writer authenticates to daemons with a key; "" for a grant without one.
	ClientKey      string `json:"client_key,omitempty"`
	IdempotencyKey string `json:"-"`
}

// OpenAnswer has what a writer needs to fence the replicas and append.
type OpenAnswer struct {
	LogID    string `json:"log_id"`
	Name     string `json:"name"`
	WriterID string `json:"writer_id"`
	Epoch    uint64 `json:"epoch"`
	// Nonce is 16 hexadecimal digits.
	Nonce         string        `json:"nonce"`
	SetVersion    uint64        `json:"set_version"`
	AckQuorum     int           `json:"ack_quorum"`
	CapacityBytes int64         `json:"capacity_bytes"`
	Replicas      []Endpoint    `json:"replicas"`
	Grant         string        `json:"grant"`
	LeaseTTL      time.Duration `json:"lease_ttl"`
	RenewEvery    time.Duration `json:"renew_every"`
	ClusterID     string        `json:"cluster_id"`
	// AfterClose says that the previous writer closed the log.
	AfterClose bool `json:"after_close,omitempty"`
}

// WriterRef identifies a writer and its epoch.
type WriterRef = records.WriterRef

// RenewAnswer is the answer to Renew.
type RenewAnswer struct {
	LeaseTTL   time.Duration
	RenewEvery time.Duration
	SetVersion uint64
	// Replicas have the daemons' current addresses.
	Replicas []Endpoint
	// Steps has what the writer must do for the control plane.
	Steps []Step
	// Grant is a new grant for the same epoch and nonce, with the present replica set and learner;
	// "" if another writer has opened the log.
	Grant    string
	Revision int64
}

// SetReplicasRequest changes a log's replicas on behalf of its writer.
type SetReplicasRequest struct {
	// Log is a log's ID or name.
	Log        string
	Epoch      uint64
	Nonce      string
	SetVersion uint64
	// Present has the replicas to mark as present: allocated ones, or only the learner, which is
	// then promoted.
	Present []string
	// Condemned has the learner's ID if the writer abandons it. Then Present must be empty.
	Condemned []string
}

// PlacementRules restrict the daemons of a log. Zero values are placement's defaults.
type PlacementRules = schema.PlacementRules

// StartReplacementRequest requests the replacement of a replica.
type StartReplacementRequest struct {
	// Log is a log's ID or name.
	Log string `json:"log"`
	// Replica is a replica's ID or its daemon's.
	Replica string `json:"replica"`
	// To is the new replica's daemon; "" lets placement choose.
	To             string `json:"to"`
	IdempotencyKey string `json:"-"`
}

// LogEventRequest adds a writer's event to the journal.
type LogEventRequest struct {
	// Writer must be the log's present writer, with its nonce.
	Writer WriterRef `json:"writer"`
	// Kind is JournalDataLossAccepted.
	Kind JournalKind `json:"kind"`
	// Detail is at most 2 KiB, GivenUp at most 14.
	Detail         string    `json:"detail"`
	GivenUp        []GivenUp `json:"given_up"`
	IdempotencyKey string    `json:"-"`
}
