package placement

import (
	"cmp"
	"slices"
)

// domain is one failure domain.
type domain struct {
	name string
	self bool // name is a daemon's ID, which must not match another daemon's label
}

// domainOf returns the daemon's failure domain, and false if it has none.
func domainOf(d *Daemon, fd FailureDomain) (domain, bool) {
	if fd == SingleDaemon {
		return domain{name: cmp.Or(d.Owner, d.ID), self: true}, true
	}
	if name := d.Labels[string(fd)]; name != "" {
		return domain{name: name}, true
	}
	if fd == Host {
		return domain{name: cmp.Or(d.Owner, d.ID), self: true}, true
	}
	return domain{}, false
}

func hasDomain(d *Daemon, fd FailureDomain) bool {
	_, ok := domainOf(d, fd)
	return ok
}

func mediaFits(r *Request, media string) bool {
	if r.Media == "" {
		return media != MediaVolatile
	}
	return r.Media == media
}

func labelsFit(r *Request, labels map[string]string) bool {
	for k, v := range r.Labels {
		if have, ok := labels[k]; !ok || have != v {
			return false
		}
	}
	return true
}

// removedBy returns the first rule that excludes the daemon, or "".
func removedBy(d *Daemon, r *Request) Rule {
	switch {
	case d.Unreachable:
		return RuleUnreachable
	case !d.Up:
		return RuleDown
	case d.Draining:
		return RuleDraining
	case d.ReadOnly:
		return RuleReadOnly
	case d.Degraded:
		return RuleDegraded
	case slices.Contains(r.Exclude, d.ID):
		return RuleExclude
	case !mediaFits(r, d.Media):
		return RuleMedia
	case r.Transport != "" && !slices.Contains(d.Transports, r.Transport):
		return RuleTransport
	case !labelsFit(r, d.Labels):
		return RuleLabel
	case !hasDomain(d, r.FailureDomain):
		return RuleDomainLabel
	case d.FreeBytes <= 0 || d.FreeBytes < r.ReplicaBytes:
		return RuleSpace
	}
	return ""
}

// ruleOrder is the order of removedBy; read-only.
var ruleOrder = [...]Rule{
	RuleUnreachable, RuleDown, RuleDraining, RuleReadOnly, RuleDegraded, RuleExclude, RuleMedia,
	RuleTransport, RuleLabel, RuleDomainLabel, RuleSpace,
}

// eligible returns the slots of all daemons that no rule excludes.
func (x *Index) eligible(r *Request) []int {
	var slots []int
	for s := range x.daemons {
		if d := &x.daemons[s]; d.ID != "" && removedBy(d, r) == "" {
			slots = append(slots, s)
		}
	}
	return slots
}

// explain counts the daemons that each rule excludes, and finds the rule that leaves too few.
func (x *Index) explain(r *Request) *NoPlacementError {
	e := &NoPlacementError{Replicas: r.Replicas, Daemons: len(x.slot), Removed: make(map[Rule]int)}
	domains, taken := make(map[domain]struct{}), x.taken(r)
	for s := range x.daemons {
		d := &x.daemons[s]
		if d.ID == "" {
			continue
		}
		if rule := removedBy(d, r); rule != "" {
			e.Removed[rule]++
			if rule == RuleSpace {
				e.NeededBytes, e.Roomiest = r.ReplicaBytes, append(e.Roomiest, Room{d.ID, max(0, d.FreeBytes)})
			}
			continue
		}
		e.Eligible++
		if dom, _ := domainOf(d, r.FailureDomain); !slices.Contains(taken, dom) {
			domains[dom] = struct{}{}
		}
	}
	slices.SortFunc(e.Roomiest, func(a, b Room) int {
		return cmp.Or(cmp.Compare(b.FreeBytes, a.FreeBytes), cmp.Compare(a.DaemonID, b.DaemonID))
	})
	e.Domains, e.Roomiest = len(domains), e.Roomiest[:min(len(e.Roomiest), maxRoomiest)]
	e.Rule, e.DownHosts = e.failedRule(), x.downHosts()
	if e.Rule == RuleFailureDomain {
		e.Removed[RuleFailureDomain] = e.Eligible - e.Domains
	}
	return e
}

func (e *NoPlacementError) failedRule() Rule {
	left := e.Daemons
	if left < e.Replicas {
		return RuleDaemons
	}
	for _, rule := range ruleOrder {
		if left -= e.Removed[rule]; left < e.Replicas {
			return rule
		}
	}
	return RuleFailureDomain
}

// Share reports whether two daemons are in the same failure domain; fd is Host if empty. A
// daemon without such a domain shares it with none.
func Share(a, b *Daemon, fd FailureDomain) bool {
	if fd == "" {
		fd = Host
	}
	x, known := domainOf(a, fd)
	y, other := domainOf(b, fd)
	return known && other && x == y
}

// MissingLabel returns the name of a label that a daemon lacks for a failure domain, or that does not
// have the required value; "" if the daemon has all. fd is Host if empty.
func MissingLabel(d *Daemon, fd FailureDomain, required map[string]string) (name string) {
	if fd != "" && !hasDomain(d, fd) {
		return string(fd)
	}
	for k, v := range required {
		if have, ok := d.Labels[k]; (!ok || have != v) && (name == "" || k < name) {
			name = k
		}
	}
	return name
}
