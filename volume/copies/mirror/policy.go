package mirror

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/gravenio/graven/volume/copies/internal/copyset"
	"github.com/gravenio/graven/volume/format"
)

// policy decides which copy is added, rebuilt, called complete or removed. It only reads the registry.
type policy struct {
	*registry
}

// nextChange returns the next change of the set. The lock is held.
func (p *policy) nextChange() (what string, c Change, wanted bool) {
	for _, id := range p.set.IDs() {
		if p.set.IsWhole(id) && !p.members[id].doubted.Load() {
			return "complete", Change{Complete: []format.ID{id}}, true
		}
	}
	if id, ok := p.removable(); ok {
		return "remove", Change{Remove: []format.ID{id}}, true
	}
	if p.wantsCopy() && len(p.members) < p.set.Most() && (p.noDisk.IsZero() || time.Since(p.noDisk) > time.Minute) {
		return "add", Change{Add: true}, true
	}
	return "", c, false
}

func (p *policy) hasChange() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	_, _, some := p.nextChange()
	return some || !p.set.IsNamed()
}

// wantsCopy reports whether too few copies can stay. The lock is held.
func (p *policy) wantsCopy() bool {
	var good []format.ID
	for _, m := range p.members {
		if p.canStay(m) {
			good = append(good, m.id)
		}
	}
	return p.set.Independent(good) < p.set.Wanted()
}

// canStay reports whether a copy can stay.
func (p *policy) canStay(m *member) bool {
	c := m.registered()
	mayReturn := (c.Condition == Failed || c.Condition == Down) && c.Away < p.grace(&c)
	return (c.Condition == OK || mayReturn) && !m.isFull() && m.silence() < p.grace(&c)
}

// grace returns for how long a copy may be away.
func (p *policy) grace(c *Copy) time.Duration {
	if c.Postponed {
		return math.MaxInt64
	}
	return p.opts.Grace
}

// removable returns a copy that may be removed: its disk is lost, or its rebuild has stopped, or it keeps a full
// set from getting a working copy, or it is the least useful copy and enough other copies are complete. The lock is held.
func (p *policy) removable() (worst format.ID, found bool) {
	stays := func(id format.ID) bool {
		m := p.members[id]
		return p.canStay(m) && m.registered().Condition == OK && m.silence() == 0
	}
	answers := func(id format.ID) bool { return p.members[id].answers() }
	worth := 0
	for _, id := range p.set.IDs() {
		m := p.members[id]
		c := m.registered()
		if c.Condition == Lost && !c.Complete && p.hasOtherIntact(id) || p.givesUp(m) {
			return id, true
		}
		// Only if its place is needed: until the new copy has read each object, this one may have the only intact instance.
		hinders := p.wantsCopy() && !p.canStay(m) && (p.set.IsHindrance(id, answers) || p.set.IsDouble(id, stays))
		// Two copies that have to move leave one after the other, and the second counts until then.
		makesWay := p.wantsCopy() && !p.canStay(m) && len(p.members) >= p.set.Most() && p.set.IsSpare(id, answers)
		futile, _ := m.isFutile() // givesUp has decided against it
		if (futile || !hinders && !makesWay) && !p.set.IsSpare(id, stays) {
			continue
		}
		w := 1
		switch {
		case !c.Complete:
			w = 4
		case !p.canStay(m):
			w = 3
		case m.folder.Load() == nil:
			w = 2
		}
		if w > worth {
			worst, found, worth = id, true, w
		}
	}
	return worst, found
}

// areAudited reports whether each copy on which a removal relies is among these. The lock is held.
func (p *policy) areAudited(audited []*member) bool {
	return len(audited) > 0 && !slices.ContainsFunc(p.set.Complete(), func(id format.ID) bool {
		return p.members[id].answers() && !slices.Contains(audited, p.members[id])
	})
}

// hasOtherComplete reports whether a complete copy besides this one answers. If the only other copy stays unavailable, the lost disk may be found again. The lock
// is held.
func (p *policy) hasOtherComplete(id format.ID) bool {
	return slices.ContainsFunc(p.set.Complete(), func(other format.ID) bool { return other != id && p.members[other].answers() })
}

// hasOtherIntact is hasOtherComplete for a copy that is not known to lack anything.
func (p *policy) hasOtherIntact(id format.ID) bool {
	return slices.ContainsFunc(p.set.Complete(), func(other format.ID) bool {
		return other != id && p.members[other].answers() && p.set.Lacks(other) == 0
	})
}

// hasEnoughWithout reports whether there are enough copies that may take objects, without some.
func (p *policy) hasEnoughWithout(without []format.ID) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := 0
	for id, m := range p.members {
		if c := m.registered().Condition; !slices.Contains(without, id) && !m.isFull() && c != Lost && c != Failed {
			n++
		}
	}
	return n >= p.set.Wanted()
}

// acceptsOneCopy reports whether one copy is enough, since no other host has room, or the set can't have more. The lock is held.
func (p *policy) acceptsOneCopy() bool {
	return p.state.MinCopies < copyset.Wanted && (len(p.members) >= p.set.Most() || !p.noDisk.IsZero() && time.Since(p.noDisk) < time.Minute)
}

// isMoving reports whether a disk with room is getting a copy, or has got it, and a copy on a full disk is about to go. The lock is held.
func (p *policy) isMoving() bool {
	filling, arrived, whole := false, false, 0
	for id, m := range p.members {
		c := m.registered()
		roomy := c.Condition == OK && m.answers() && !m.isFull()
		filling = filling || roomy && !c.Complete && m.failed.Load() == 0
		if c.Complete && m.answers() && p.set.Lacks(id) == 0 {
			arrived, whole = arrived || roomy, whole+1
		}
	}
	return filling || arrived && whole > p.set.Wanted()
}

// nextRebuild returns the copy that is to get what it lacks, or nil. The one that lacks least comes first, but copies for which that fails take turns. While an
// incomplete copy is down and may return, a new copy is not rebuilt.
func (p *policy) nextRebuild() (best *member) {
	p.mu.Lock()
	defer p.mu.Unlock()
	least := 0
	for i := range p.state.Copies { // older copies first
		id := p.state.Copies[i].ID
		m := p.members[id]
		c, compared, lacks := m.registered(), p.set.IsCompared(id), p.set.Lacks(id)
		works := (c.Condition == OK || c.Condition == Draining && c.Complete) && m.silence() == 0 && m.mayRebuild()
		if !works || compared && lacks == 0 && !m.doubted.Load() || !compared && !c.Complete && p.mayComplete(id) {
			continue
		}
		if !compared {
			lacks = math.MaxInt
		}
		if best == nil || cmp.Or(cmp.Compare(m.failed.Load(), best.failed.Load()), cmp.Compare(lacks, least)) < 0 {
			best, least = m, lacks
		}
	}
	return best
}

// mayComplete reports whether enough copies will probably be complete without this copy. An incomplete copy counts if it lacks nothing, and the next head will
// say so, or if it has been away for less than the grace time. The lock is held.
func (p *policy) mayComplete(but format.ID) bool {
	soon := 0
	for id, m := range p.members {
		c := m.registered()
		if id == but || c.Complete {
			continue
		}
		away := c.Condition == Down || m.silence() > 0
		if away && max(c.Away, m.silence()) < p.grace(&c) || !away && c.Condition == OK && p.set.IsCompared(id) && p.set.Lacks(id) == 0 {
			soon++
		}
	}
	return soon > 0 && soon+max(1, len(p.set.Complete())) >= p.set.Wanted()
}
