package hostcmd

import (
	"context"
	"slices"
	"strings"

	"github.com/gravenio/graven/cluster/manager"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
)

// volumesUsedOn returns the names of the volumes that have a gateway or a client on a host. It
// leaves out what the host's agent does: other agents take that over.
func volumesUsedOn(ctx context.Context, api *openapi.ClientWithResponses, c manager.Cluster, target manager.Listed) ([]string, error) {
	d, err := fetchDaemon(ctx, api, target.Daemon)
	if err != nil && !openapi.IsProblem(err, openapi.ProblemNotFound) {
		return nil, err
	}
	volumes, err := allVolumes(ctx, api)
	h, names := guestHost{Listed: target, cluster: c, label: d.Labels["host"]}, []string{}
	for i := range volumes {
		if h.uses(&volumes[i]) {
			names = append(names, volumes[i].Name)
		}
	}
	slices.Sort(names)
	return names, err
}

func allVolumes(ctx context.Context, api *openapi.ClientWithResponses) ([]openapi.Volume, error) {
	list, err := ui.AllItems[openapi.VolumeList](func(from *string, limit *int32) (openapi.Response, error) {
		return api.ListVolumesWithResponse(ctx, &openapi.ListVolumesParams{Continue: from, Limit: limit})
	})
	return list.Items, err
}

func fetchDaemon(ctx context.Context, api *openapi.ClientWithResponses, id string) (openapi.Daemon, error) {
	return apicall.Answer[openapi.Daemon](api.GetDaemonWithResponse(ctx, id))
}

// guestHost recognizes a host's gateways by their certificates, and its NBD clients by their
// address. Names count only where these don't tell.
type guestHost struct {
	manager.Listed
	cluster manager.Cluster
	label   string // its daemon's label host: by default, the machine's name when the agent started
}

func (h guestHost) uses(v *openapi.Volume) bool {
	if v.Publication != nil {
		return v.Clients != nil && slices.ContainsFunc(v.Clients.Items, h.isClient)
	}
	isTarget := len(v.Hosts) > 1 && h.isCalled(v.Hosts[1].Host) // of a live migration
	return isTarget || v.Log.Writer != nil && h.isWriter(v.Log.Writer)
}

func (h guestHost) isWriter(w *openapi.Writer) bool {
	for _, one := range h.cluster.Hosts {
		switch {
		case one.HasClientCertificate(w.Identity):
			return one.Name == h.Name
		case w.Identity != "" && w.Identity == one.Daemon:
			return false
		}
	}
	return !w.Recovering && h.isCalled(w.Host)
}

func (h guestHost) isClient(c openapi.VolumeClient) bool {
	hasPath := c.Mapping != nil && slices.ContainsFunc(c.Mapping.Paths, isConnected) // an idle path has no connection
	if c.Connection == nil && !hasPath {
		return false
	}
	for _, one := range h.cluster.Hosts {
		if c.Connection != nil && one.Address.String() == c.Connection.Address {
			return one.Name == h.Name
		}
	}
	return h.HasClientCertificate(c.Name) || h.isCalled(c.Name)
}

// isCalled compares names with or without their domain.
func (h guestHost) isCalled(name string) bool {
	return slices.ContainsFunc([]string{h.Name, h.Hostname, h.label}, func(own string) bool {
		return own != "" && strings.HasPrefix(strings.ToLower(name)+".", strings.ToLower(own)+".")
	})
}
