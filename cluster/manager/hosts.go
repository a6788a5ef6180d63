package manager

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/cluster/seats"
)

// Cluster is the hosts of a cluster, with its policy.
type Cluster struct {
	Hosts  []Listed `json:"items"`
	Policy Policy   `json:"policy"`
}

// The states of a host.
const (
	StateUp      = "up"
	StateDown    = "down" // its manager does not answer
	StateInvited = "invited"
	StateRemoved = "removed"
)

// Listed is a host, a name with a valid token, or a removed host.
type Listed struct {
	Name               string     `json:"name"`
	Hostname           string     `json:"hostname,omitempty"`        // what the host calls itself today
	Node               string     `json:"kubernetes_node,omitempty"` // on which its pod runs, if the host is up
	CutOff             bool       `json:"kubernetes_unreachable,omitempty"`
	State              string     `json:"state"`
	Leaving            bool       `json:"leaving,omitempty"`
	Address            netip.Addr `json:"address,omitzero"`
	Daemon             string     `json:"daemon_id,omitempty"`
	Seat               seats.Seat `json:"etcd,omitempty"`
	Version            string     `json:"version,omitempty"`
	CertificateExpires time.Time  `json:"certificate_expires_at,omitzero"`
	LastBackup         time.Time  `json:"last_backup_at,omitzero"`
	Problem            string     `json:"problem,omitempty"`
	// Unshared are the secret files that only this host has, if it is up.
	Unshared         []Secret  `json:"unshared_files,omitempty"`
	MaintenanceUntil time.Time `json:"maintenance_until,omitzero"` // only the API servers know it
}

// Find returns the host with a name, or else the only host that has it as its daemon's ID or calls itself so today.
func (c Cluster) Find(name string) (Listed, bool) {
	var others []Listed
	for _, h := range c.Hosts {
		if h.Name == name {
			return h, true
		}
		if h.State != StateRemoved && (h.Daemon == name || isCalled(h.Hostname, name)) {
			others = append(others, h)
		}
	}
	if len(others) != 1 {
		return Listed{}, false
	}
	return others[0], true
}

// isCalled reports whether a name is a machine's host name, with or without its domain.
func isCalled(hostname, name string) bool {
	short, _, _ := strings.Cut(hostname, ".")
	return strings.EqualFold(name, hostname) || strings.EqualFold(name, short)
}

// List returns the cluster's hosts, by name.
func (h *Host) List(ctx context.Context) (Cluster, error) {
	return ask[Cluster](ctx, h, pathHosts, nil)
}

func (s *service) list(ctx context.Context, etcd *registry, _ struct{}) (Cluster, error) {
	v, err := etcd.view(ctx)
	if err != nil {
		return Cluster{}, err
	}
	st, err := s.load()
	if err != nil {
		return Cluster{}, err
	}
	c := Cluster{Policy: v.policy}
	var addresses []netip.Addr
	for _, h := range v.seating(v.members) {
		if own := v.byName[h.Name].Self; !h.Gone {
			c.Hosts = append(c.Hosts, Listed{Name: h.Name, State: StateDown, Leaving: h.Leaving, Address: own.Address, Daemon: own.Daemon, Seat: h.Seat, Problem: stuckProblem(h)})
			addresses = append(addresses, own.Address)
		}
	}
	found := s.client.survey(ctx, addresses)
	for i := range c.Hosts {
		if h, answer := &c.Hosts[i], found[addresses[i]]; answer.Name == h.Name {
			h.State, h.Version, h.CertificateExpires, h.LastBackup = StateUp, answer.Version, answer.Expires, answer.LastBackup
			h.Hostname, h.Node, h.CutOff = answer.Hostname, answer.Node, answer.CutOff
			for _, u := range answer.Unshared {
				h.Unshared = append(h.Unshared, Secret(u.Secret))
			}
			h.Problem = cmp.Or(answer.Problem, h.Problem) // the manager's problem may be why etcd does not start
		} else if v.access.Revoked.Has(hashOf(v.byName[h.Name].Key)) {
			h.Problem = "it was removed or replaced after the restored backup; if it is gone, run `graven cluster remove " + h.Name + " --lost`"
		}
	}
	for name, one := range v.byName {
		if !one.isHost() && !one.Token.Used && s.now().Before(one.Token.Expires) && one.Token.Generation == st.Generation {
			c.Hosts = append(c.Hosts, Listed{Name: name, State: StateInvited})
		} else if one.Status == removed {
			c.Hosts = append(c.Hosts, Listed{Name: name, State: StateRemoved, Daemon: one.Self.Daemon})
		}
	}
	slices.SortFunc(c.Hosts, func(a, b Listed) int { return strings.Compare(a.Name, b.Name) })
	return c, nil
}

// SetPolicy changes the fields that are set, and returns the whole policy.
func (h *Host) SetPolicy(ctx context.Context, p Policy) (Policy, error) {
	if err := DefaultPolicy().with(p).Check(); err != nil {
		return p, err
	}
	return ask[Policy](ctx, h, pathPolicy, p)
}

func (s *service) setPolicy(ctx context.Context, etcd *registry, p Policy) (Policy, error) {
	all, err := etcd.update(ctx, func(all *records) (change, error) { return change{policy: p}, all.policy.with(p).Check() })
	if err != nil {
		return p, err
	}
	return all.policy, nil
}
