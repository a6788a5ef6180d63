package publisher

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/network/nvmewire"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/frontend/nbdproxy"
	"github.com/gravenio/graven/volume/frontend/nvmetarget"
)

// mappings implements [nvmetarget.Mappings].
type mappings struct {
	*routes
	api *openapi.ClientWithResponses
}

// AreKnown implements [nvmetarget.Mappings]. An agent gets routes before it has its lease, and these name only the
// agents that have theirs. While a cluster starts, that may be no agent.
func (m mappings) AreKnown() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.byName != nil && (m.isListed || len(m.byHost) == 0)
}

// AreCurrent implements [nvmetarget.Mappings].
func (m mappings) AreCurrent() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return !m.lacksAPI
}

// OfHost implements [nvmetarget.Mappings].
func (m mappings) OfHost(nqn string) ([]nvmetarget.Mapping, <-chan struct{}) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.byHost[nqn], m.changed
}

// Dial implements [nvmetarget.Mappings]. The gateway finds the client by its mapping, which this agent may not know.
// The mapping is the host's right: nobody's rights to a volume end while that is published.
func (m mappings) Dial(ctx context.Context, n nvmetarget.Name, address string) (*nbdproxy.Upstream, string, error) {
	volume, err := m.awaitName(ctx, n.Volume.String())
	if err != nil {
		return nil, "", err
	}
	host := nbdproxy.Client{Name: n.ID.String(), Address: address}
	host.Principal.Via = identity.ViaNothing
	u, err := m.routes.Dial(ctx, volume, host)
	if err != nil {
		return nil, "", err
	}
	if err := u.UseMapping(ctx, volume, n.ID.String()); err != nil {
		u.End()
		return nil, "", err
	}
	return u, volume, nil
}

// HasEnded implements [nvmetarget.Mappings]. An etcd that was restored to before the mapping lacks it, too, although
// its gateway may be about to report it again. Such an etcd has an older list of clients, or lacks the volume.
func (m mappings) HasEnded(ctx context.Context, mapping *nvmetarget.Mapping) bool {
	now, err := apicall.Answer[openapi.VolumeClients](
		m.api.GetVolumeClientsWithResponse(ctx, mapping.Volume.String()))
	hasIt := func(c openapi.VolumeClient) bool { return c.Mapping != nil && c.Mapping.SubsystemNqn == mapping.NQN() }
	return err == nil && now.Number > mapping.Since && !slices.ContainsFunc(now.Items, hasIt)
}

func (m mappings) awaitName(ctx context.Context, volumeID string) (string, error) {
	for patience := time.After(newsTime); ; {
		m.mu.Lock()
		name, changed := m.names[volumeID], m.changed
		m.mu.Unlock()
		if name != "" {
			return name, nil
		}
		select {
		case <-changed:
		case <-patience:
			return "", errors.New("the volume is not published, as far as this agent knows")
		case <-ctx.Done():
			return "", context.Cause(ctx)
		}
	}
}

// mappingsByHost returns what the target offers. It leaves out a mapping that it can't read: a host must not connect
// without its key.
func mappingsByHost(all []openapi.ProxyRoute) map[string][]nvmetarget.Mapping {
	byHost := map[string][]nvmetarget.Mapping{}
	for i := range all {
		for _, m := range all[i].Mappings {
			if offered, err := offer(&all[i], &m); err == nil {
				byHost[m.HostNqn] = append(byHost[m.HostNqn], offered)
			}
		}
	}
	return byHost
}

func offer(route *openapi.ProxyRoute, m *openapi.AgentMapping) (out nvmetarget.Mapping, err error) {
	out = nvmetarget.Mapping{
		Host: m.HostNqn, Since: m.Since, BlockSize: int(m.BlockSizeBytes), Size: uint64(route.SizeBytes),
	}
	for _, address := range route.Portals {
		if portal, err := netip.ParseAddrPort(address); err == nil {
			out.Portals = append(out.Portals, portal)
		}
	}
	if out.Volume, err = uuid.Parse(route.VolumeID); err != nil {
		return out, err
	}
	if out.ID, err = uuid.Parse(m.MappingID); err != nil || m.Key == "" {
		return out, err
	}
	key, err := nvmewire.ParseKey(m.Key)
	out.Key = &key
	return out, err
}
