package schema

import (
	"encoding/json"
	"time"
)

// ClusterRecord identifies the cluster, its etcd and its generation.
type ClusterRecord struct {
	Header
	ClusterID string    `json:"cluster_id"`
	CreatedAt time.Time `json:"created_at"`
	// EtcdID is etcd's own cluster ID in hexadecimal. Generation is the cluster generation.
	EtcdID     string `json:"etcd_id,omitempty"`
	Generation uint64 `json:"life,omitempty"`
}

// newestSchema is the highest schema version in which this program reads the record.
func (ClusterRecord) newestSchema() int { return RaisedClusterVersion }

// WatermarkKeyRecord is the key with which servers sign revision watermarks.
type WatermarkKeyRecord struct {
	Header
	Secret []byte `json:"secret"`
}

// ServerRecord announces a running server's level, which says which records the server can handle.
// The record shares the lease of the server's key in the leader election.
type ServerRecord struct {
	Header
	Level int `json:"level"`
}

// IdempotencyRecord is the stored response to a request with an idempotency key. Hash identifies
// the request and its caller.
type IdempotencyRecord struct {
	Header
	Hash   string          `json:"hash"`
	Answer json.RawMessage `json:"answer"`
	Caller string          `json:"caller,omitempty"` // "" without identities
}
