package server

import (
	"cmp"
	"context"
	"time"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/volumes/roster"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server/internal/api"
	"github.com/gravenio/graven/store"
)

// The routes on which agents and their gateways wait.
const (
	publicationReportPath = "/v1/volumes/{volume}/publication/report"
	proxyPath             = "/v1/daemons/{daemon_id}/proxy"
)

// gatewayWait is how long a user's request waits for the gateway of a published volume.
const gatewayWait = 5 * time.Second

// PublishVolume implements api.StrictServerInterface.
func (s *Server) PublishVolume(
	ctx context.Context, r api.PublishVolumeRequestObject,
) (api.PublishVolumeResponseObject, error) {
	wait, cancel := s.held(ctx, gatewayWait)
	defer cancel()
	p, err := s.store.Publish(ctx, r.Volume, r.Body.Shared, wait.Done())
	if err != nil {
		return nil, err
	}
	return api.PublishVolume200JSONResponse(*publication(p)), nil
}

// UnpublishVolume implements api.StrictServerInterface.
func (s *Server) UnpublishVolume(
	ctx context.Context, r api.UnpublishVolumeRequestObject,
) (api.UnpublishVolumeResponseObject, error) {
	wait, cancel := s.held(ctx, gatewayWait)
	defer cancel()
	if err := s.store.Unpublish(ctx, r.Volume, r.Params.Force, wait.Done()); err != nil {
		return nil, err
	}
	return api.UnpublishVolume204Response{}, nil
}

// GetVolumeClients implements api.StrictServerInterface.
func (s *Server) GetVolumeClients(
	ctx context.Context, r api.GetVolumeClientsRequestObject,
) (api.GetVolumeClientsResponseObject, error) {
	all, err := s.store.Clients(ctx, r.Volume)
	if err != nil {
		return nil, err
	}
	return api.GetVolumeClients200JSONResponse(*volumeClients(all)), nil
}

// ChangeVolumeClient implements api.StrictServerInterface.
func (s *Server) ChangeVolumeClient(
	ctx context.Context, r api.ChangeVolumeClientRequestObject,
) (api.ChangeVolumeClientResponseObject, error) {
	wait, cancel := s.held(ctx, gatewayWait)
	defer cancel()
	all, err := s.store.ChangeClient(ctx, r.Volume, clientChange(r.Body), wait.Done())
	if err != nil {
		return nil, err
	}
	return api.ChangeVolumeClient200JSONResponse(*volumeClients(all)), nil
}

// ReportPublication implements api.StrictServerInterface.
func (s *Server) ReportPublication(
	ctx context.Context, r api.ReportPublicationRequestObject,
) (api.ReportPublicationResponseObject, error) {
	b := r.Body
	report := store.PublicationReport{DaemonID: b.DaemonID, EntryID: b.EntryID, Ticket: b.Ticket, Known: b.Known, Exited: b.Exited, Error: b.Error, Unreachable: b.Unreachable}
	report.Mark = storeMark(b.EtcdMark)
	if g := b.Gateway; g != nil {
		report.Gateway = store.HostedGateway{Epoch: uint64(g.Epoch), Address: g.Address, Key: g.Key, Secret: g.Secret}
	}
	if b.Clients != nil {
		report.Clients = &store.Clients{}
		report.Clients.Roster, report.Clients.Connections = apicall.RosterOf(b.Clients)
		if b.Dormant != nil {
			report.Clients.Dormant = *b.Dormant
		}
		if b.Mappings != nil {
			report.Clients.Mappings = apicall.MappingsOf(*b.Mappings)
		}
	}
	if b.Change != nil {
		report.Change = new(clientChange(b.Change))
		report.Change.Action = cmp.Or(roster.Action(b.Refined), report.Change.Action)
	}
	var until <-chan struct{}
	if b.Wait {
		wait, cancel := s.held(ctx, hostsWait)
		defer cancel()
		until = wait.Done()
	}
	o, err := s.store.ReportPublication(ctx, r.Volume, report, until)
	if err != nil {
		return nil, err
	}
	return api.ReportPublication200JSONResponse{
		Clients: *apicall.ClientsOf(o.Roster, nil), Mappings: apicall.AgentMappings(o.Roster.Mappings),
		Ticket: o.Ticket, Stop: o.Stop,
	}, nil
}

// AnnounceProxy implements api.StrictServerInterface.
func (s *Server) AnnounceProxy(
	ctx context.Context, r api.AnnounceProxyRequestObject,
) (api.AnnounceProxyResponseObject, error) {
	wait, cancel := s.held(ctx, hostsWait)
	defer cancel()
	b := r.Body
	caller, _ := identity.In(ctx)
	s.certificates.sawClients(cmp.Or(caller.Name, r.DaemonID), b.Expiring)
	version, routes, err := s.store.AnnounceProxy(ctx, wait, r.DaemonID, announced(b), b.Known)
	if err != nil {
		return nil, err
	}
	answer := api.AnnounceProxy200JSONResponse{Version: version}
	if version != b.Known {
		for _, p := range s.store.View().Peers() {
			answer.Peers = append(answer.Peers, openapi.ProxyPeer{DaemonID: p.DaemonID, Address: p.Address})
		}
	}
	for _, r := range routes {
		route := openapi.ProxyRoute{Volume: r.Volume, VolumeID: r.VolumeID, DaemonID: r.DaemonID, EntryID: r.EntryID, Owner: r.Owner, Groups: r.Groups}
		route.Mappings, route.SizeBytes, route.Portals = apicall.AgentMappings(r.Mappings), r.Size, r.Portals
		if g := r.Gateway; g.Epoch > 0 {
			route.Gateway = &openapi.HostedGateway{Epoch: int64(g.Epoch), Address: g.Address, Key: g.Key, Secret: g.Secret}
		}
		answer.Items = append(answer.Items, route)
	}
	return answer, nil
}

func clientChange(c *openapi.ClientChange) store.ClientChange {
	return store.ClientChange{Action: roster.Action(c.Action), Client: c.Client}
}

func volumeClients(all *store.Clients) *openapi.VolumeClients {
	if all == nil {
		return nil
	}
	out := apicall.ClientsOf(all.Roster, all.Connections)
	out.Restored = all.Restored
	for i, c := range out.Items {
		out.Items[i].Mapping = mapping(all, c.Name)
	}
	return out
}

func publication(p *store.Publication) *openapi.Publication {
	if p == nil {
		return nil
	}
	out := &openapi.Publication{State: openapi.PublicationStarting, Since: p.Since, DaemonID: p.DaemonID, Problem: p.Problem, Stays: p.Stays, Proxies: []openapi.Proxy{}}
	if p.Stopping {
		out.State = openapi.PublicationStopping
	} else if p.Serving {
		out.State = openapi.PublicationServing
	}
	for _, at := range p.Proxies {
		out.Proxies = append(out.Proxies, openapi.Proxy{Address: at.Address, TLS: at.TLS})
	}
	return out
}
