package schema

import "time"

// DaemonRecord is a daemon's registration. It remains while the daemon is down.
type DaemonRecord struct {
	Header
	PoolID           string            `json:"pool_id"`
	Incarnation      uint64            `json:"incarnation"`
	Addresses        Addresses         `json:"addresses"`
	CapacityBytes    int64             `json:"capacity_bytes"`
	ThinBytes        int64             `json:"thin_bytes,omitempty"` // the real size of a thin pool, for display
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
	// Returns are the times of the daemon's latest returns from a crash or an expired lease.
	Returns []time.Time `json:"returns,omitempty"`
}

// IsBoundTo reports whether the daemon's ID is bound to this certificate name.
func (d *DaemonRecord) IsBoundTo(name string) bool { return name != "" && d.Identity == name }

// Addresses are the addresses at which a daemon serves clients.
type Addresses struct {
	RNICAddr string `json:"rnic_addr,omitempty"`
	RNICPort int    `json:"rnic_port,omitempty"`
	TCPAddr  string `json:"tcp_addr"`
	TCPPort  int    `json:"tcp_port"`
}

// Health is the health that a daemon reports.
type Health struct {
	// Status is "ok", "degraded", "read-only" or "unreachable"; empty means "ok".
	Status string `json:"status"`
	// Detail is the reason, for display.
	Detail string `json:"detail,omitempty"`
}

// SpaceRecord has the bytes that are reserved for replicas in a daemon's pool.
type SpaceRecord struct {
	Header
	ReservedBytes int64 `json:"reserved_bytes"`
}

// OwnerRecord names the daemon that owns a pool or an address.
type OwnerRecord struct {
	Header
	DaemonID string `json:"daemon_id"`
}

// GoneRecord says that a daemon was deleted, so that its agent can be told to stop.
type GoneRecord struct {
	Header
	At time.Time `json:"at"`
	// PoolID is the pool of a daemon that was removed as lost.
	PoolID string `json:"pool_id,omitempty"`
	Lost   bool   `json:"lost,omitempty"`
}

// StoppedRecord names the daemon's last incarnation that shut down cleanly. It is only for display.
type StoppedRecord struct {
	Header
	Incarnation uint64 `json:"incarnation"`
}
