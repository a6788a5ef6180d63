package redundancy

import (
	"math/bits"

	"github.com/gravenio/graven/store/placement"
)

// Rules say how many copies a part shall have, and where.
type Rules struct {
	Wanted        int
	FailureDomain placement.FailureDomain
	Labels        map[string]string
}

// Copy is what the control plane knows about a copy.
type Copy struct {
	// Disk has the ID, the owner and the labels of the copy's disk; nil if the copy is lost.
	Disk                *placement.Daemon
	Available, Complete bool
	// Lacks says that objects are missing. Doubtful says that some reads may fail all the same: the
	// copy has damaged objects, or other hosts can't connect to its disk.
	Lacks, Doubtful bool
	// Leaving says that a drain, a move or an eviction takes the copy off its disk.
	Leaving bool
}

// Set has a bit for each copy, by its index.
type Set uint64

// Has reports whether the set contains a copy.
func (s Set) Has(i int) bool { return s>>i&1 != 0 }

// Len returns the number of copies.
func (s Set) Len() int { return bits.OnesCount64(uint64(s)) }

// Account is the redundancy of a part.
type Account struct {
	Wanted int
	// Readable are the complete, available copies. Whole are those of them that lack no object.
	Readable, Whole Set
	// Independent are the copies that count.
	Independent Set
	// Staying are the available copies that can stay where they are. Settled are those of them that are complete.
	Staying, Settled Set
	// Misplaced are the available copies that break a rule of placement, and are not leaving yet.
	Misplaced Set
	// Going are the available copies that a gateway must replace and remove.
	Going Set
	// OnOneHost is a copy whose host has all copies that are whole and not doubtful; otherwise -1.
	OnOneHost int
}

// IsDegraded reports whether too few copies count.
func (a *Account) IsDegraded() bool { return a.Independent.Len() < a.Wanted }

// Of returns the account of a part with these copies.
func Of(r Rules, copies []Copy) Account {
	a := Account{Wanted: r.Wanted}
	var available, leaving, unlabeled, sound Set
	for i := range copies {
		c, bit := &copies[i], Set(1)<<i
		if !c.Available {
			continue
		}
		available |= bit
		leaving |= bit.onlyIf(c.Leaving)
		unlabeled |= bit.onlyIf(r.MissingLabel(c) != "")
		a.Readable |= bit.onlyIf(c.Complete)
		a.Whole |= bit.onlyIf(c.Complete && !c.Lacks)
		sound |= bit.onlyIf(c.Complete && !c.Lacks && !c.Doubtful)
	}
	doubles := r.doubles(copies, available, unlabeled)
	if a.Independent = a.Whole &^ unlabeled; doubles != 0 {
		a.Independent &^= r.doubles(copies, a.Independent, 0)
	}
	a.Staying = available &^ (leaving | unlabeled | doubles)
	a.Settled, a.Misplaced = a.Staying&a.Readable, (unlabeled|doubles)&^leaving
	a.Going, a.OnOneHost = leaving, onOneHost(copies, sound)
	if surplus := len(copies) - r.Wanted; surplus > 0 && unlabeled|doubles != 0 {
		// A draining copy is not filled. A misplaced copy is better than none, so it is filled if no others can be.
		dispensable := leaving | a.Readable | available.onlyIf(a.Staying.Len() >= r.Wanted)
		a.Going = first(surplus, doubles&leaving, doubles&dispensable, unlabeled&leaving, unlabeled&dispensable, leaving)
		a.Going |= leaving &^ a.Readable
	}
	return a
}

func (s Set) onlyIf(condition bool) Set {
	if condition {
		return s
	}
	return 0
}

// first returns up to n copies: those of the first set, and then those of the following sets.
func first(n int, sets ...Set) (out Set) {
	for _, s := range sets {
		for s &^= out; s != 0 && out.Len() < n; s &= s - 1 {
			out |= s & -s
		}
	}
	return out
}

// MissingLabel returns the name of a label that the copy's daemon needs and lacks, or "".
func (r *Rules) MissingLabel(c *Copy) string {
	return placement.MissingLabel(c.Disk, r.FailureDomain, r.Labels)
}

// Rival returns a copy that counts, and shares the failure domain of another copy; otherwise -1.
func (r *Rules) Rival(copies []Copy, a *Account, i int) int {
	for j := range copies {
		if j != i && a.Independent.Has(j) && placement.Share(copies[i].Disk, copies[j].Disk, r.FailureDomain) {
			return j
		}
	}
	return -1
}

// doubles returns the copies of a set that share their failure domain with a better copy of that set.
func (r *Rules) doubles(copies []Copy, among, unlabeled Set) (out Set) {
	rank := func(i int) (n int) {
		for _, good := range [...]bool{!unlabeled.Has(i), !copies[i].Leaving, copies[i].Complete, !copies[i].Lacks} {
			if n *= 2; good {
				n++
			}
		}
		return n
	}
	for i := range copies {
		for j := range i {
			switch {
			case !among.Has(i) || !among.Has(j) || !placement.Share(copies[i].Disk, copies[j].Disk, r.FailureDomain):
			case rank(i) > rank(j):
				out |= 1 << j
			default:
				out |= 1 << i
			}
		}
	}
	return out
}

func onOneHost(copies []Copy, among Set) int {
	one := -1
	for i := range copies {
		switch {
		case !among.Has(i):
		case one < 0:
			one = i
		case !placement.Share(copies[one].Disk, copies[i].Disk, placement.Host):
			return -1
		}
	}
	return one
}

// WithoutBusiestHost returns a copy on the host with the most copies, or -1, and how many copies are on other hosts.
func WithoutBusiestHost(copies []Copy) (one, left int) {
	one, left = -1, len(copies)
	for i := range copies {
		others := i // an earlier copy on this host has had its turn
		for j := i + 1; j < len(copies); j++ {
			if !placement.Share(copies[i].Disk, copies[j].Disk, placement.Host) {
				others++
			}
		}
		if others < left {
			one, left = i, others
		}
	}
	return one, left
}
