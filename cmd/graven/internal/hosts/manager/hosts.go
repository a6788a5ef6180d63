package manager

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/cmd/graven/internal/hosts/seats"
	"github.com/gravenio/graven/internal/wait"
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
	State              string     `json:"state"`
	Leaving            bool       `json:"leaving,omitempty"`
	Address            netip.Addr `json:"address,omitzero"`
	Daemon             string     `json:"daemon_id,omitempty"`
	Seat               seats.Seat `json:"etcd,omitempty"`
	Version            string     `json:"version,omitempty"`
	CertificateExpires time.Time  `json:"certificate_expires_at,omitzero"`
	LastBackup         time.Time  `json:"last_backup_at,omitzero"`
	Problem            string     `json:"problem,omitempty"`
}

// Find returns the host with a name.
func (c Cluster) Find(name string) (Listed, bool) {
	i := slices.IndexFunc(c.Hosts, func(h Listed) bool { return h.Name == name })
	if i < 0 {
		return Listed{}, false
	}
	return c.Hosts[i], true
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
			h.Problem = cmp.Or(answer.Problem, h.Problem) // the manager's problem may be why etcd does not start
		}
	}
	for name, one := range v.byName {
		if !one.Token.Used && s.now().Before(one.Token.Expires) {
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

// Dismiss removes a host's record or token. A host that is not lost first hands its seat over; waiting
// is called meanwhile. The host's manager then stops its services. Dismiss may be repeated.
func (h *Host) Dismiss(ctx context.Context, name string, lost bool, waiting func()) error {
	for {
		done, err := ask[bool](ctx, h, pathDismiss, nameRequest{Name: name, Lost: lost})
		if done || isRefusal(err) {
			return err
		}
		waiting() // also while etcd elects a new leader
		if stopped := wait.Sleep(ctx, h.paced(busyPause)); stopped != nil {
			return stopped
		}
	}
}

// dismiss reports whether the host is removed.
func (s *service) dismiss(ctx context.Context, etcd *registry, r nameRequest) (bool, error) {
	v, err := etcd.view(ctx)
	if err != nil {
		return false, err
	}
	one, known := v.byName[r.Name]
	if !known {
		return false, refuse("`graven cluster ls` lists the hosts", "the cluster has no host %s", r.Name)
	}
	next := removed
	if _, seated := memberAt(v.members, one.Self.Address); seated && !r.Lost && one.isHost() {
		if next = departing; one.Status == departing {
			return false, nil
		}
	}
	_, err = etcd.update(ctx, func(all *records) (change, error) { return all.dismiss(r.Name, next) })
	if err == nil {
		s.Logger.Info("a host leaves the cluster", "host", r.Name, "status", next)
	}
	return err == nil && next == removed, err
}

func (r *records) dismiss(name string, next status) (change, error) {
	one := r.byName[name]
	if one.Status == "" {
		return change{deleted: []string{name}}, nil
	}
	if one.isHost() && !slices.ContainsFunc(r.hosts(), func(other record) bool { return other.Self.Name != name && other.Status == present }) {
		return change{}, refuse("to give up the whole cluster, uninstall Graven: see docs/operate/hosts.md", "%s is the cluster's last host", name)
	}
	if one.isHost() {
		one.Status = next
	}
	if !one.Token.Used {
		one.Token = token{}
	}
	return change{put: []record{one}}, nil
}
