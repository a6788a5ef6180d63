package manage

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/google/uuid"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/openapi"
)

// HostsResult is the result of a change of a volume's list of hosts.
type HostsResult struct {
	Result
	Host    string               // that was added or removed
	EntryID string               // of that host; "" if nothing was changed
	Hosts   []openapi.VolumeHost // the list afterwards
	// Clients is nil unless the volume is published. Host then names one of its clients.
	Clients *openapi.VolumeClients
}

// AddHost pins a volume to a host, or to this host if host is "". With openapi.HostEnter, it fails
// if another host has the volume. With HostTakeover, it takes the volume from that host. With
// HostJoin, it makes the host the target of a live migration.
func (m *Manager) AddHost(ctx context.Context, name, host string, action openapi.HostAction) (_ *HostsResult, err error) {
	defer classify(ctx, &err)
	c := m.begin()
	v, err := c.Find(ctx, name)
	if err != nil {
		return nil, err
	}
	if v.Publication != nil {
		return changeHostAsClient(ctx, c, &v, openapi.ClientAction(action), cmp.Or(host, c.Hostname))
	}
	r := openapi.ListHostRequest{Action: action, EntryID: uuid.NewString(), Host: cmp.Or(host, c.Hostname), Pin: true, ClientLevel: release.ClientLevel, Wanted: true}
	now, err := apicall.Answer[openapi.VolumeHosts](
		c.API.ListHostWithResponse(apiclient.Repeatable(ctx), v.VolumeID, r))
	switch {
	case action == openapi.HostJoin && openapi.IsProblem(err, openapi.ProblemOtherHost):
		return nil, fault.WithHint(err, "wait until the migration has ended; then stop the gateway on the host that the guest is not on, and run `graven volume release %s` there", v.Name)
	case openapi.IsProblem(err, openapi.ProblemOtherHost):
		return nil, fault.WithHint(err, "if its guest no longer runs there, `graven volume takeover %s` brings it to this host", v.Name)
	case openapi.IsProblem(err, openapi.ProblemNotServed):
		return nil, fault.WithHint(err, "join on the target of a live migration, while a gateway serves the source; "+
			"for a guest that is off, run `graven volume takeover %s`", v.Name)
	case err != nil:
		return nil, err
	}
	return &HostsResult{resultOf(c, &v), r.Host, r.EntryID, now.Hosts, nil}, nil
}

// RemoveHost removes an entry from a volume's list of hosts: the entry with the ID, or without an
// ID the entry of a host, or of this host if host is "". It is no error if there is no such entry.
func (m *Manager) RemoveHost(ctx context.Context, name, host, entryID string) (_ *HostsResult, err error) {
	defer classify(ctx, &err)
	c := m.begin()
	host = cmp.Or(host, c.Hostname)
	v, err := c.Find(ctx, name)
	if err != nil {
		return nil, err
	}
	if v.Publication != nil && entryID == "" {
		return changeHostAsClient(ctx, c, &v, openapi.ClientRelease, host)
	}
	now, err := apicall.Answer[openapi.VolumeHosts](c.API.GetVolumeHostsWithResponse(ctx, v.VolumeID, nil))
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(now.Hosts, func(h openapi.VolumeHost) bool { return h.EntryID == entryID || entryID == "" && h.Host == host })
	if i < 0 {
		what := "Host " + host
		if entryID != "" {
			what = "Entry " + entryID
		}
		c.Feedback.Infof("%s is not in the list of volume %s. Nothing was changed.", what, v.Name)
		return &HostsResult{resultOf(c, &v), host, "", now.Hosts, nil}, nil
	}
	gone := now.Hosts[i]
	if _, err := apicall.Checked(c.API.ReleaseHostWithResponse(ctx, v.VolumeID, gone.EntryID)); err != nil {
		return nil, fmt.Errorf("release volume %s: %w", v.Name, err)
	}
	if w := now.Writer; w != nil && w.Host == gone.Host && len(now.Hosts) == 1 {
		c.Feedback.Infof("The gateway on %s still runs, and keeps the volume if it has a client.", gone.Host)
	}
	return &HostsResult{resultOf(c, &v), gone.Host, gone.EntryID, slices.Delete(now.Hosts, i, i+1), nil}, nil
}

// Fence ends all writes of the gateways on other hosts. It opens and closes the volume's log as the
// gateway of a listed host would, as a writer with this name. It waits up to 20 s for the replicas.
func (m *Manager) Fence(ctx context.Context, v *openapi.Volume, writer, host, entryID string) (err error) {
	defer classify(ctx, &err)
	return m.begin().Fence(ctx, v, writer, host, entryID)
}
