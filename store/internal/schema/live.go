package schema

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"time"
)

const (
	// plainBytes is the size above which a live record is compressed.
	plainBytes = 512 << 10
	// plainReplicas is the number of replicas above which a record is compressed.
	plainReplicas = 128
	// inventoryBytes limits the size of a decompressed inventory.
	inventoryBytes = 16 << 20
)

// LiveRecord is the last report of a running daemon. It expires with the daemon's lease.
type LiveRecord struct {
	Header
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
	// Generation is the cluster generation in which the daemon registered. In a later generation,
	// the record may lack some of the daemon's replicas.
	Generation uint64 `json:"life,omitempty"`
	// Seals has the seals that named a newer set than their logs' records when the daemon
	// registered.
	Seals []SealReport `json:"seals,omitempty"`
	// Outdated makes the daemon register again, because the verdict on one of its replicas has
	// changed.
	Outdated bool `json:"outdated,omitempty"`
	// KeysVersion is the version of the grant keys that the daemon has stored.
	KeysVersion uint64 `json:"keys_version,omitempty"`
}

// LiveState is the part of a LiveRecord that placement needs. To decode it skips the inventory.
type LiveState struct {
	Header
	FreeBytes int64  `json:"free_bytes"`
	Health    Health `json:"health"`
}

// MarshalJSON implements json.Marshaler.
func (l LiveRecord) MarshalJSON() ([]byte, error) {
	type plain LiveRecord
	if len(l.Replicas) <= plainReplicas {
		if b, err := json.Marshal(plain(l)); err != nil || len(b) <= plainBytes {
			return b, err
		}
	}
	all, err := json.Marshal(l.Replicas)
	if err != nil {
		return nil, err
	}
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	if _, err := z.Write(all); err != nil {
		return nil, err
	}
	if err := z.Close(); err != nil {
		return nil, err
	}
	l.Replicas, l.Packed = nil, packed.Bytes()
	return json.Marshal(plain(l))
}

// UnmarshalJSON implements json.Unmarshaler.
func (l *LiveRecord) UnmarshalJSON(b []byte) error {
	type plain LiveRecord
	if err := json.Unmarshal(b, (*plain)(l)); err != nil || l.Packed == nil {
		return err
	}
	z, err := gzip.NewReader(bytes.NewReader(l.Packed))
	if err != nil {
		return fmt.Errorf("packed replicas: %w", err)
	}
	all, err := io.ReadAll(io.LimitReader(z, inventoryBytes))
	if err != nil {
		return fmt.Errorf("packed replicas: %w", err)
	}
	l.Packed = nil
	return json.Unmarshal(all, &l.Replicas)
}

// ReplicaSummary is a daemon's report about a replica in its pool.
type ReplicaSummary struct {
	ReplicaID string `json:"replica_id"`
	LogID     string `json:"log_id"`
	// Bytes is the space that the replica uses in the pool.
	Bytes int64 `json:"bytes"`
	// Epoch is the highest epoch that has fenced the replica.
	Epoch uint64 `json:"epoch"`
	// TrimLSN, TailLSN, DurableLSN and CommitLSN are byte positions at the time of the report.
	TrimLSN    uint64 `json:"trim_lsn"`
	TailLSN    uint64 `json:"tail_lsn"`
	DurableLSN uint64 `json:"durable_lsn"`
	CommitLSN  uint64 `json:"commit_lsn"`
	// Suspect means that the replica has lost records that it had persisted.
	Suspect bool `json:"suspect,omitempty"`
	// Damage describes the damage from DamageLSN on; empty for none.
	Damage    string `json:"damage,omitempty"`
	DamageLSN uint64 `json:"damage_lsn,omitempty"`
	// Unwritten is how many of its bytes are still to be written while it is being created.
	Unwritten int64 `json:"unwritten,omitempty"`
	// Connected says that the writer of Epoch has a connection to the replica.
	Connected bool `json:"connected,omitempty"`
}

// SealReport is the replica set that the newest seal of a replica names.
type SealReport struct {
	ReplicaID  string `json:"replica_id"`
	SetVersion uint64 `json:"set_version"`
	// Set are the IDs of the members.
	Set []string `json:"set"`
}
