package schema

import "github.com/gravenio/graven/volume/hostlist"

// HostsRecord is a volume's list of hosts. A list of an earlier cluster generation is ignored,
// because the guest may have migrated since.
type HostsRecord struct {
	Header
	Generation uint64 `json:"life"`
	hostlist.List
}

func (r *HostsRecord) InGeneration(life uint64) hostlist.List {
	if r == nil || r.Generation < life {
		return hostlist.List{}
	}
	return r.List
}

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
