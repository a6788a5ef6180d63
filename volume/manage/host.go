package manage

import (
	"cmp"
	"context"
	"errors"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/network/ports"
	"github.com/gravenio/graven/internal/volumes/limits"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/gateway"
)

// HostOptions configure [Manager.Host].
type HostOptions struct {
	// Agent names the agent, the places that it may use, and its ports for downloads.
	Agent AgentOptions
	// VolumeID and EntryID are from the agent's route.
	VolumeID, EntryID string
	// Socket is where the agent's own proxy connects, and Listen where other proxies do, as [ADDRESS]:PORT[-PORT].
	Socket, Listen string
	// TLS encrypts the connections of other proxies.
	TLS bool
	// Revocations, unless nil, says which proxies have revoked certificates.
	Revocations *identity.TLS `json:"-"`
	// PageCache, NoStaging and MemoryBudget are those of [GatewayOptions].
	PageCache, NoStaging bool
	MemoryBudget         int64
	// Watermark is the agent's highest one. Without it, the gateway may take its clients from an etcd whose rollback no
	// agent has shown yet.
	Watermark openapi.EtcdMark
}

// Host runs the gateway of a published volume for an agent, until ctx ends, the volume is unpublished, or another agent has it.
func (m *Manager) Host(ctx context.Context, o HostOptions) (err error) {
	defer classify(ctx, &err)
	stores, err := o.Agent.places()
	if err != nil {
		return err
	}
	if err := limits.CheckMemoryBudget(o.MemoryBudget); err != nil {
		return err
	}
	h, transfers := gateway.Hosting{DaemonID: o.Agent.DaemonID, VolumeID: o.VolumeID, EntryID: o.EntryID, TLS: o.TLS, Revocations: o.Revocations}, ports.Default()
	if err := errors.Join(h.Proxies.Set(o.Listen), transfers.Set(cmp.Or(o.Agent.TransferListen, transfers.String()))); err != nil {
		return fault.Invalidf("the gateway's ports: %s", err)
	}
	h.Watermark = o.Watermark
	hosted := *m
	c := &hosted.cluster
	c.API, c.Hostname = apicall.WithHeader(c.API, apicall.PublicationHeader, o.VolumeID+"."+o.EntryID), "agent "+h.DaemonID
	c.Owner = &gateway.Owner{Serves: true, Shared: true, Reaches: stores.reach}
	return hosted.begin().Host(ctx, h, gateway.ServerOptions{
		Socket: o.Socket, Migration: transfers, PageCache: o.PageCache, NoStaging: o.NoStaging,
		TakeJobs: hosted.takeServedJobs, JobKinds: servedKinds(), MemoryBudget: uint64(o.MemoryBudget),
	})
}

// StoreURLs returns the agent's folders and buckets as the API names them. The options must be valid.
func (o *AgentOptions) StoreURLs() []string {
	all, _ := o.places()
	return all.urls()
}
