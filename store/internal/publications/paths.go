package publications

import (
	"cmp"
	"hash/fnv"
	"slices"

	"github.com/gravenio/graven/store/placement"
)

// portalsOfVolume is how many agents discovery names for a mapping.
const portalsOfVolume = 3

// Path is a host's way to a mapped volume through one agent.
type Path struct {
	DaemonID, Address string
	State             string // as the agent has reported it; "" if the host has no controller there
}

// portal is an agent that accepts NVMe hosts.
type portal struct {
	daemonID, address string
	domains           [3]string // its zone, rack and host
	isDraining        bool
}

func (t *Table) targets() (all []portal) {
	t.proxies.Scan(func(daemonID string, row proxyRow) bool {
		if d := t.Daemons[daemonID]; row.NVMe != "" && d != nil && d.Rec != nil {
			p := portal{daemonID: daemonID, address: row.NVMe, isDraining: d.Rec.Draining}
			for i, domain := range []placement.FailureDomain{placement.Zone, placement.Rack, placement.Host} {
				p.domains[i] = d.Rec.Labels[string(domain)]
			}
			all = append(all, p)
		}
		return true
	})
	return all
}

// PortalOf returns where an agent accepts NVMe hosts, or "".
func (t *Table) PortalOf(daemonID string) string {
	row, _ := t.proxies.Get(daemonID)
	return row.NVMe
}

func (v *View) hasTargets() bool {
	v.RLock()
	defer v.RUnlock()
	return len(v.t.targets()) > 0
}

// choosePortals spreads a volume's portals over zones, then racks, then hosts. A hash decides among equal agents. So
// all servers choose alike, the volumes spread over the agents, and a volume's other portals mostly stay when an agent
// joins or leaves. A draining agent comes last, since a host keeps its paths after that agent's removal.
func choosePortals(volumeID string, all []portal) (chosen []portal) {
	rank := func(p portal) uint64 {
		h := fnv.New64a()
		_, _ = h.Write([]byte(p.daemonID + volumeID)) // a hash never fails
		return h.Sum64()
	}
	shared := func(p portal) (n int) {
		if p.isDraining {
			n = 1
		}
		for i, domain := range p.domains {
			n *= portalsOfVolume
			for _, other := range chosen {
				if other.domains[i] == domain {
					n++
				}
			}
		}
		return n
	}
	for all = slices.Clone(all); len(all) > 0 && len(chosen) < portalsOfVolume; {
		best := slices.MinFunc(all, func(a, b portal) int {
			return cmp.Or(shared(a)-shared(b), cmp.Compare(rank(a), rank(b)))
		})
		chosen = append(chosen, best)
		all = slices.DeleteFunc(all, func(p portal) bool { return p == best })
	}
	return chosen
}

// withPortals returns the routes as agents get them.
func (t *Table) withPortals() []*Route {
	routes, targets := make([]*Route, 0, len(t.routes)), t.targets()
	for _, r := range t.routes {
		if len(r.Mappings) > 0 {
			r = new(*r)
			for _, p := range choosePortals(r.VolumeID, targets) {
				r.Portals = append(r.Portals, p.address)
			}
		}
		routes = append(routes, r)
	}
	return routes
}

// addPaths completes a volume's clients.
func (t *Table) addPaths(volumeID string, c *Clients) {
	if c.VolumeID = volumeID; len(c.Mappings) == 0 {
		return
	}
	targets := t.targets()
	portals := choosePortals(volumeID, targets)
	c.Paths = map[string][]Path{}
	for _, m := range c.Mappings {
		for _, p := range targets {
			row, _ := t.proxies.Get(p.daemonID)
			if state := row.Paths[m.ID]; state != "" || slices.Contains(portals, p) {
				c.Paths[m.Client] = append(c.Paths[m.Client], Path{p.daemonID, p.address, state})
			}
		}
	}
}
