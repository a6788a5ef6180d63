package seats

import (
	"cmp"
	"slices"
)

// Seat is a host's place in etcd.
type Seat string

// The seats.
const (
	None    Seat = ""
	Learner Seat = "learner"
	Voter   Seat = "voter"
)

// Host is a host of the cluster.
type Host struct {
	Name       string
	Zone, Rack string // a host without one shares it with no other host
	Seat       Seat
	Leaving    bool // an operator is removing the host
	Gone       bool // the host is removed
	Up         bool // its manager answers
	Ready      bool // its etcd answers, and it has the authority's key
	Stuck      bool // its learner has not been ready for too long, now or lately
}

func (h Host) isStuckLearner() bool { return h.Seat == Learner && h.Stuck && !h.Ready }

// Step is a change of etcd's members. At most one field is set.
type Step struct {
	Add, Promote []string
	Remove       string
}

// IsZero reports whether there is nothing to do.
func (s Step) IsZero() bool { return len(s.Add)+len(s.Promote)+len(s.Remove) == 0 }

// Settled reports whether the members would stay as they are even if all hosts were up and ready.
func Settled(hosts []Host, most int) bool {
	hosts = slices.Clone(hosts)
	for i := range hosts {
		hosts[i].Up, hosts[i].Ready = true, true
	}
	return Next(hosts, most).IsZero()
}

// Next returns the next step towards at most that many members.
func Next(hosts []Host, most int) Step {
	wanted := choose(hosts, most)
	var unwanted []Host
	for _, h := range hosts {
		if h.Seat != None && !slices.Contains(wanted, h) {
			if h.Gone || h.Seat == Learner {
				return Step{Remove: h.Name}
			}
			unwanted = append(unwanted, h)
		}
	}
	if add := names(wanted, None); len(add) > 0 {
		return Step{Add: add}
	}
	if learners := slices.DeleteFunc(having(wanted, Learner), Host.isStuckLearner); len(learners) > 0 {
		if allReady(learners) {
			return Step{Promote: names(learners, Learner)}
		}
		return Step{}
	}
	if len(unwanted) > 0 && len(wanted) > 0 && allReady(wanted) {
		return Step{Remove: unwanted[0].Name}
	}
	return Step{}
}

// choose returns the hosts that should have a seat.
func choose(hosts []Host, most int) []Host {
	var seated, others, stuck []Host
	for _, h := range hosts {
		switch {
		case h.Leaving || h.Gone || !h.Up && h.Seat != Voter || h.Stuck && h.Seat == None:
		case h.isStuckLearner():
			stuck = append(stuck, h)
		case h.Seat == None:
			others = append(others, h)
		default:
			seated = append(seated, h)
		}
	}
	possible := min(most, len(seated)+len(others)+len(stuck))
	count := max(min(most, len(having(seated, Voter))), possible-(possible+1)%2)
	if len(seated) == count && len(having(seated, Voter)) == count && allReady(seated) && len(others) > 0 {
		if swapped := withBestSwap(seated, others); spreadCost(swapped) < spreadCost(seated) {
			return swapped
		}
	}
	for len(seated) < count {
		if len(others) == 0 {
			others = stuck
		}
		best := slices.MinFunc(others, func(a, b Host) int { return spreadCost(with(seated, a)) - spreadCost(with(seated, b)) })
		seated, others = with(seated, best), without(others, best)
	}
	for len(seated) > count {
		seated = without(seated, slices.MinFunc(seated, func(a, b Host) int {
			return cmp.Or(worth(a)-worth(b), spreadCost(without(seated, a))-spreadCost(without(seated, b)), cmp.Compare(a.Seat, b.Seat), cmp.Compare(b.Name, a.Name))
		}))
	}
	return seated
}

// worth orders the members of which one has to go: the members that are down go first.
func worth(h Host) int {
	if h.Up {
		return 1
	}
	return 0
}

// withBestSwap returns the members with one of them replaced, or unchanged if no replacement spreads them better.
func withBestSwap(seated, others []Host) []Host {
	best := seated
	for _, out := range seated {
		for _, in := range others {
			if swapped := with(without(seated, out), in); spreadCost(swapped) < spreadCost(best) {
				best = swapped
			}
		}
	}
	return best
}

// spreadCost counts the pairs of members that share a zone, and with less weight those that share a rack.
func spreadCost(members []Host) (cost int) {
	const zoneWeight = 1000 // above the number of pairs
	for i, a := range members {
		for _, b := range members[:i] {
			if a.Zone != "" && a.Zone == b.Zone {
				cost += zoneWeight
			}
			if a.Rack != "" && a.Rack == b.Rack && a.Zone == b.Zone {
				cost++
			}
		}
	}
	return cost
}

func with(hosts []Host, h Host) []Host { return append(slices.Clone(hosts), h) }

func without(hosts []Host, h Host) []Host {
	return slices.DeleteFunc(slices.Clone(hosts), func(o Host) bool { return o == h })
}

func having(hosts []Host, seat Seat) []Host {
	return slices.DeleteFunc(slices.Clone(hosts), func(h Host) bool { return h.Seat != seat })
}

func names(hosts []Host, seat Seat) (all []string) {
	for _, h := range having(hosts, seat) {
		all = append(all, h.Name)
	}
	return all
}

func allReady(hosts []Host) bool {
	return !slices.ContainsFunc(hosts, func(h Host) bool { return !h.Up || !h.Ready })
}
