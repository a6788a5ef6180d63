package schema

import (
	"time"

	"github.com/gravenio/graven/internal/volumes/roster"
)

// PublishedVersion is the schema version of a HostsRecord with a publication.
const PublishedVersion = 2

func (HostsRecord) newestSchema() int { return PublishedVersion }

// Fence names a gateway that has not reported its exit, and may still write.
type Fence struct {
	Epoch uint64    `json:"epoch"` // it has at most this one
	Since time.Time `json:"since"`
}

// Publication says which agent runs the gateway of a published volume.
type Publication struct {
	Since    time.Time `json:"since"`
	Stopping bool      `json:"stopping,omitempty"`
	// Fence is set while a stopping publication has a gateway whose only task is to fence a silent one.
	Fence    *Fence `json:"fence,omitempty"`
	DaemonID string `json:"daemon_id"`
	EntryID  string `json:"entry_id"` // new with each assignment
	// Gateway is zero until the assigned gateway has opened the log.
	Gateway HostedGateway `json:"gateway,omitzero"`
	// Confirmed is the number of the newest roster that the log's writer has applied.
	Confirmed   int64                        `json:"confirmed,omitempty"`
	Connections map[string]roster.Connection `json:"connections,omitempty"`
	// Failed has the daemons on which the gateway has failed since it last served, and Error the last reason.
	Failed []string `json:"failed,omitempty"`
	Error  string   `json:"error,omitempty"`
	// Trouble says why the gateway can't serve although it runs: the network has cut it off.
	Trouble string `json:"trouble,omitempty"`
	// Missed says that since the gateway's last report, an operator has changed the roster, or a proxy has
	// failed to reach the gateway. That may be the proxy's fault.
	Missed bool `json:"missed,omitempty"`
}

// HostedGateway says how proxies reach the gateway of a published volume.
type HostedGateway struct {
	Epoch   uint64 `json:"epoch"`
	Address string `json:"address"`
	Key     string `json:"key,omitempty"`
	Secret  string `json:"secret"`
}

// The table of FormerClientsRecords, and their prefix.
const (
	TableFormerClients  = "formerclients"
	PrefixFormerClients = Prefix + TableFormerClients + "/"
)

// FormerClientsRecord has the clients of a volume that has given up its name.
type FormerClientsRecord struct {
	Header
	Roster roster.Roster `json:"roster"`
}

// The table of ProxyRecords, and their prefix.
const (
	TableProxies  = "proxies"
	PrefixProxies = Prefix + TableProxies + "/"
)

// ProxyRecord has the lease of its daemon.
type ProxyRecord struct {
	Header
	Proxy
}

// Proxy is an agent that accepts NBD clients, and runs gateways.
type Proxy struct {
	Address  string   `json:"address"`
	TLS      bool     `json:"tls,omitempty"`
	Gateways int      `json:"gateways"`         // that it runs at most
	Stores   []string `json:"stores,omitempty"` // the folders and buckets that they may use
	// NVMe is the IP address and port for NVMe hosts, or "". Paths has the states of their paths, by mapping ID.
	NVMe  string            `json:"nvme,omitempty"`
	Paths map[string]string `json:"paths,omitempty"`
}
