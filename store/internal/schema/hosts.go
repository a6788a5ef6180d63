package schema

import (
	"github.com/gravenio/graven/internal/volumes/hostlist"
	"github.com/gravenio/graven/internal/volumes/roster"
)

// HostsRecord is a volume's list of hosts. A list of an earlier cluster generation is ignored,
// because the guest may have migrated since.
type HostsRecord struct {
	Header
	Generation uint64 `json:"life"`
	hostlist.List
	// Publication is nil unless the volume is published. Its gateway is then the only entry of the list.
	Publication *Publication `json:"publication,omitempty"`
	// Roster outlasts the publication, so that evicted clients stay refused.
	Roster roster.Roster `json:"roster,omitzero"`
}

// InGeneration returns the list if it belongs to this cluster generation, and otherwise an empty
// list. r may be nil.
func (r *HostsRecord) InGeneration(generation uint64) hostlist.List {
	if r == nil || r.Generation < generation {
		return hostlist.List{}
	}
	return r.List
}

// GatewayRecord announces a running gateway during a live migration.
type GatewayRecord struct {
	Header
	HostGateway
}

// HostGateway is the address and key of a gateway, with which its peer in a live migration reaches
// and authenticates it.
type HostGateway struct {
	Address string `json:"address,omitempty"` // "" while it does not listen
	Key     string `json:"key,omitempty"`     // the SHA-256 of its TLS key
}
