package server

import (
	"context"
	"time"

	"github.com/gravenio/graven/internal/volumes/hostlist"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server/internal/api"
	"github.com/gravenio/graven/store"
)

const (
	// hostsPath is the route on which gateways wait for changes of their volume's hosts.
	hostsPath = "/v1/volumes/{volume}/hosts"
	// hostsWait is for how long. Many proxies end a request that is not answered for 30 s.
	hostsWait = 20 * time.Second
)

// GetVolumeHosts implements api.StrictServerInterface.
func (s *Server) GetVolumeHosts(
	ctx context.Context, r api.GetVolumeHostsRequestObject,
) (api.GetVolumeHostsResponseObject, error) {
	wait, cancel := s.held(ctx, hostsWait)
	defer cancel()
	h, err := s.store.VolumeHosts(ctx, r.Volume, r.Params.Known, wait.Done())
	if err != nil {
		return nil, err
	}
	return api.GetVolumeHosts200JSONResponse(volumeHosts(h)), nil
}

// ListHost implements api.StrictServerInterface.
func (s *Server) ListHost(ctx context.Context, r api.ListHostRequestObject) (api.ListHostResponseObject, error) {
	b := r.Body
	h, err := s.store.ListHost(ctx, r.Volume, store.ListHostRequest{
		Action: store.HostAction(b.Action), EntryID: b.EntryID, Host: b.Host, Pin: b.Pin, Wanted: b.Wanted, Replaces: b.Replaces,
	})
	if err != nil {
		return nil, err
	}
	return api.ListHost200JSONResponse(volumeHosts(h)), nil
}

// ReleaseHost implements api.StrictServerInterface.
func (s *Server) ReleaseHost(
	ctx context.Context, r api.ReleaseHostRequestObject,
) (api.ReleaseHostResponseObject, error) {
	if err := s.store.ReleaseHost(ctx, r.Volume, r.EntryID); err != nil {
		return nil, err
	}
	return api.ReleaseHost204Response{}, nil
}

// AnnounceGateway implements api.StrictServerInterface.
func (s *Server) AnnounceGateway(
	ctx context.Context, r api.AnnounceGatewayRequestObject,
) (api.AnnounceGatewayResponseObject, error) {
	if err := s.store.AnnounceGateway(ctx, r.Volume, r.EntryID, store.HostGateway{Address: r.Body.Address, Key: r.Body.Key}, r.Body.Ending); err != nil {
		return nil, err
	}
	return api.AnnounceGateway204Response{}, nil
}

func volumeHosts(h *store.VolumeHosts) openapi.VolumeHosts {
	return openapi.VolumeHosts{
		Version: h.Version, Generation: int64(h.Generation), Hosts: hostEntries(h.Entries, h.Gateways), LastHost: h.Last,
		Writer: writer(h.Writer), SizeBytes: h.SizeBytes, Rewritten: h.Rewritten, Tenure: tenure(h.Tenure),
		Limits: volumeLimits(h.Limits), Compress: h.Compress,
	}
}

func hostEntries(all []hostlist.Entry, gateways map[string]store.HostGateway) []openapi.VolumeHost {
	out := make([]openapi.VolumeHost, len(all))
	for i, e := range all {
		g := gateways[e.ID]
		out[i] = openapi.VolumeHost{EntryID: e.ID, Host: e.Host, Pinned: e.Pinned, Kept: e.Kept, Socket: e.Socket, Address: g.Address, Key: g.Key, Tenure: tenure(e.Tenure)}
	}
	return out
}

func tenure(t hostlist.Tenure) *openapi.Tenure {
	if t.IsZero() {
		return nil
	}
	return &openapi.Tenure{Holder: t.Holder, Epoch: int64(t.Epoch), Restored: t.Restored}
}
