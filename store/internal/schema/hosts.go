package schema

import "github.com/gravenio/graven/volume/hostlist"

// HostsRecord is a volume's list of hosts. One of an earlier cluster generation does not count: the guest may have moved since.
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

// HostGateway is how the other gateway of a live migration reaches and recognizes one.
type HostGateway struct {
	Address string `json:"address,omitempty"` // "" while it does not listen
	Key     string `json:"key,omitempty"`     // the SHA-256 of its TLS key
}
