package store

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"
)

// schema is the schema version of all values, except for ringSchema and guardedSchema.
const schema = 1

type version struct {
	V int `json:"v"`
}

type clusterRecord struct {
	version
	ClusterID string    `json:"cluster_id"`
	CreatedAt time.Time `json:"created_at"`
	// EtcdID is etcd's own cluster ID in hexadecimal. Life is the cluster generation.
	EtcdID string `json:"etcd_id,omitempty"`
	Life   uint64 `json:"life,omitempty"`
}

// markKeyRecord is the key with which servers sign revision watermarks.
type markKeyRecord struct {
	version
	Secret []byte `json:"secret"`
}

// keyRecord is schema 1 of the grant keys: one, which signs.
type keyRecord struct {
	version
	Seed []byte `json:"seed"`
}

type daemonRecord struct {
	version
	PoolID           string            `json:"pool_id"`
	Incarnation      uint64            `json:"incarnation"`
	Addresses        Addresses         `json:"addresses"`
	CapacityBytes    int64             `json:"capacity_bytes"`
	QuarantinedBytes int64             `json:"quarantined_bytes,omitempty"`
	Quarantined      []string          `json:"quarantined,omitempty"`
	Media            string            `json:"media"`
	Transports       []string          `json:"transports"`
	FlushModes       []string          `json:"flush_modes,omitempty"`
	Labels           map[string]string `json:"labels,omitempty"`
	Version          string            `json:"version,omitempty"`
	Draining         bool              `json:"draining,omitempty"`
	RegisteredAt     time.Time         `json:"registered_at"`
	// Identity is the certificate name to which the ID is bound; "" if the daemon registered
	// without one.
	Identity  string    `json:"identity,omitempty"`
	LastSeen  time.Time `json:"last_seen,omitzero"`
	DownSince time.Time `json:"down_since,omitzero"`
	// Returns are the last times at which it came back without having been stopped.
	Returns []time.Time `json:"returns,omitempty"`
}

type liveRecord struct {
	version
	Incarnation uint64           `json:"incarnation"`
	Addresses   Addresses        `json:"addresses"`
	FreeBytes   int64            `json:"free_bytes"`
	Health      Health           `json:"health"`
	Replicas    []ReplicaSummary `json:"replicas,omitempty"`
	// Packed has the content of Replicas as gzipped JSON if it is large.
	Packed     []byte    `json:"packed,omitempty"`
	Missing    []string  `json:"missing,omitempty"`
	ReportedAt time.Time `json:"reported_at"`
	TTLSeconds int64     `json:"ttl_seconds"`
	// Life is the cluster generation in which the daemon registered. A later one may not know all
	// its replicas.
	Life uint64 `json:"life,omitempty"`
	// Seals has the seals that named a newer set than their logs' records when the daemon
	// registered.
	Seals []SealReport `json:"seals,omitempty"`
	// Outdated makes the daemon register again, because the verdict on one of its replicas has
	// changed.
	Outdated bool `json:"outdated,omitempty"`
	// KeysVersion is the version of the grant keys that the daemon has stored.
	KeysVersion uint64 `json:"keys_version,omitempty"`
}

type spaceRecord struct {
	version
	ReservedBytes int64 `json:"reserved_bytes"`
}

type ownerRecord struct {
	version
	DaemonID string `json:"daemon_id"`
}

type goneRecord struct {
	version
	At time.Time `json:"at"`
	// PoolID is the pool of a daemon that was removed as lost.
	PoolID string `json:"pool_id,omitempty"`
	Lost   bool   `json:"lost,omitempty"`
}

type logRecord struct {
	version
	Name          string          `json:"name"`
	AckQuorum     int             `json:"ack_quorum"`
	CapacityBytes int64           `json:"capacity_bytes"`
	ReplicaBytes  int64           `json:"replica_bytes"`
	Replicas      []replicaRecord `json:"replicas"`
	SetVersion    uint64          `json:"set_version"`
	Epoch         uint64          `json:"epoch"`
	// EpochsFrom is not 0 if the log took the place of a volume's lost one: its epochs go on after those of that one.
	EpochsFrom uint64 `json:"epochs_from,omitempty"`
	Nonce      string `json:"nonce,omitempty"`
	// Life is the cluster generation in which the log was created or last opened. If it is an
	// earlier one, the replicas may have a higher epoch than the record.
	Life uint64 `json:"life,omitempty"`
	// Writer and TTLSeconds belong to the newest writer, which can get a new lease with them.
	// ClosedEpoch is the last epoch that was closed.
	Writer      *Writer `json:"writer,omitempty"`
	TTLSeconds  int64   `json:"ttl_seconds,omitempty"`
	ClosedEpoch uint64  `json:"closed_epoch,omitempty"`
	// LostGateway is the host of a gateway that did not close the log, while only others than gateways have opened it since.
	LostGateway *string `json:"lost_gateway,omitempty"`
	// Rewritten says that a command has opened the log to change the volume's disk, and no gateway has opened it since. It is in this record because
	// servers of older releases drop it with each open.
	Rewritten bool `json:"rewritten,omitempty"`
	// ToldEpoch is the last epoch whose writer has reported which replicas are behind.
	ToldEpoch uint64    `json:"told_epoch,omitempty"`
	CreatedAt time.Time `json:"created_at"`
	// Owner is the log's creator, and Groups are the creator's groups.
	Owner  string   `json:"owner,omitempty"`
	Groups []string `json:"groups,omitempty"`
	// ClientKey is that of the newest writer's OpenLogRequest.
	ClientKey string `json:"client_key,omitempty"`
	// Placement has the placement rules, which also apply to replacements.
	Placement PlacementRules `json:"placement,omitzero"`
}

type replicaRecord struct {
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

type nameRecord struct {
	version
	LogID string `json:"log_id"`
}

type writerRecord struct {
	version
	Writer
	TTLSeconds int64 `json:"ttl_seconds"`
	// KeepsClones says that the writer deletes no snapshot for which a clone waits.
	KeepsClones bool `json:"keeps_clones,omitempty"`
}

type condemnedRecord struct {
	version
	LogID string    `json:"log_id"`
	Bytes int64     `json:"bytes"`
	Since time.Time `json:"since"`
	// SetVersion is the version of the log's set that the replica left. After a rollback the
	// replica may be a member of a later set; then its daemon keeps it.
	SetVersion uint64 `json:"set_version,omitempty"`
}

type journalRecord struct {
	version
	JournalEntry
}

type idemRecord struct {
	version
	Hash   string          `json:"hash"`
	Answer json.RawMessage `json:"answer"`
}

func (v version) schemaVersion() int { return v.V }

// newestSchema is the highest schema version in which this program reads a record.
func (version) newestSchema() int { return schema }

// versioned is a value in etcd.
type versioned interface {
	schemaVersion() int
	newestSchema() int
}

// decode decodes a value. It refuses other schema versions, because an older server must not
// misread a newer record.
func decode[T versioned](key string, value []byte) (T, error) {
	var rec T
	if err := json.Unmarshal(value, &rec); err != nil {
		return rec, fmt.Errorf("store: value of %s: %w", key, err)
	}
	if v := rec.schemaVersion(); v < schema || v > rec.newestSchema() {
		return rec, fmt.Errorf("store: value of %s has schema version %d, this program knows %d: "+
			"use one version of the servers", key, v, rec.newestSchema())
	}
	return rec, nil
}

// encode cannot fail: records are made of plain types.
func encode(rec any) string {
	b, err := json.Marshal(rec)
	if err != nil {
		panic(fmt.Sprintf("store: encode %T: %v", rec, err))
	}
	return string(b)
}

func current() version { return version{V: schema} }

func (l *logRecord) replica(id string) *replicaRecord {
	return l.find(func(r *replicaRecord) bool { return r.ReplicaID == id })
}

// learner returns the log's learner, or nil.
func (l *logRecord) learner() *replicaRecord {
	return l.find(func(r *replicaRecord) bool { return r.State == ReplicaLearner })
}

// member returns the replica of the set with this ID or on this daemon, or nil. A learner is not in
// the set.
func (l *logRecord) member(id string) *replicaRecord {
	return l.find(func(r *replicaRecord) bool {
		return r.State != ReplicaLearner && (r.ReplicaID == id || r.DaemonID == id)
	})
}

func (l *logRecord) find(is func(*replicaRecord) bool) *replicaRecord {
	for i := range l.Replicas {
		if is(&l.Replicas[i]) {
			return &l.Replicas[i]
		}
	}
	return nil
}

// drop removes a replica from the list and returns it.
func (l *logRecord) drop(id string) replicaRecord {
	i := slices.IndexFunc(l.Replicas, func(r replicaRecord) bool { return r.ReplicaID == id })
	if i < 0 {
		return replicaRecord{}
	}
	gone := l.Replicas[i]
	l.Replicas = slices.Delete(l.Replicas, i, i+1)
	return gone
}
