package server

import (
	"cmp"
	"context"

	"github.com/gravenio/graven/internal/volumes/roster"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server/internal/api"
	"github.com/gravenio/graven/store"
)

// MapVolume implements api.StrictServerInterface.
func (s *Server) MapVolume(ctx context.Context, r api.MapVolumeRequestObject) (api.MapVolumeResponseObject, error) {
	wait, cancel := s.held(ctx, gatewayWait)
	defer cancel()
	request := store.MapRequest{
		Client: r.Host, HostNQN: r.Body.HostNqn, Key: r.Body.Key, NoKey: r.Body.NoKey, Confirm: r.Body.Confirm,
	}
	all, err := s.store.MapVolume(ctx, r.Volume, request, wait.Done())
	if err != nil {
		return nil, err
	}
	out := mapping(all, r.Host)
	out.Key = all.MappingOf(r.Host).Key
	return api.MapVolume200JSONResponse(*out), nil
}

// UnmapVolume implements api.StrictServerInterface.
func (s *Server) UnmapVolume(
	ctx context.Context, r api.UnmapVolumeRequestObject,
) (api.UnmapVolumeResponseObject, error) {
	wait, cancel := s.held(ctx, gatewayWait)
	defer cancel()
	if err := s.store.UnmapVolume(ctx, r.Volume, r.Host, wait.Done()); err != nil {
		return nil, err
	}
	return api.UnmapVolume204Response{}, nil
}

// mapping returns a client's mapping without its key, or nil.
func mapping(all *store.Clients, client string) *openapi.Mapping {
	m := all.MappingOf(client)
	if m.ID == "" {
		return nil
	}
	out := &openapi.Mapping{
		HostNqn: m.Host, SubsystemNqn: roster.Subsystem(all.VolumeID, m.ID), Authenticates: m.Key != "",
		Unconfirmed: m.Unconfirmed, Paths: []openapi.MappingPath{},
	}
	for _, p := range all.Paths[client] {
		state := cmp.Or(p.State, roster.PathDisconnected)
		out.Paths = append(out.Paths, openapi.MappingPath{DaemonID: p.DaemonID, Address: p.Address, State: state})
	}
	return out
}

// announced returns an agent's proxy and its listener for NVMe hosts.
func announced(a *openapi.ProxyAnnouncement) store.Proxy {
	p := store.Proxy{Address: a.Proxy.Address, TLS: a.Proxy.TLS, Gateways: int(a.Gateways), Stores: a.Stores}
	if a.Nvme != nil {
		p.NVMe, p.Paths = a.Nvme.Address, map[string]string{}
		for _, path := range a.Nvme.Paths {
			p.Paths[path.MappingID] = path.State
		}
	}
	return p
}
