package mirror

import (
	"context"
	"slices"
	"time"

	"github.com/gravenio/graven/internal/volumes/headroom"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/reserve"
)

const (
	// perObject is what a file system may need for an object besides its bytes.
	perObject = 8 << 10
	// stoppedTurns times Options.Every is how long a stopped rebuild waits before it is measured again, and the least
	// time between two empty copies that are given up.
	stoppedTurns = 12
)

// standing says what an incomplete copy is worth.
type standing int

const (
	unmeasured standing = iota
	fresh               // a rebuild has begun it, and may give it up
	behind              // it was complete, or had most of the bytes when this gateway first measured it
)

// backfill is what limits the rebuild of an incomplete copy on its disk. The member's lock guards it.
type backfill struct {
	standing standing
	lacks    uint64    // bytes, while the rebuild is stopped
	stopped  time.Time // zero unless the disk had no room for them
	begun    bool      // a rebuild was admitted
}

// maxRefused exceeds the objects that a job stores at a time.
const maxRefused = 64

// notePut takes the result of a PUT.
func (m *member) notePut(n format.Name, refused bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.refused = slices.DeleteFunc(m.refused, func(o format.Name) bool { return o == n }); refused {
		m.refused = append(m.refused[max(0, len(m.refused)+1-maxRefused):], n)
	}
}

// wasRefused reports whether the disk has refused each of these objects to background work.
func (m *member) wasRefused(names []format.Name) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return !slices.ContainsFunc(names, func(n format.Name) bool { return !slices.Contains(m.refused, n) })
}

// classFor returns the class in which a copy can get so many bytes, or "" if its disk has no room for them. A copy that
// has only fallen behind gets writes of guests, so it may pass the fill limit, if it leaves half of their room. The
// lock is held.
func (m *member) classFor(lacks uint64) reserve.Class {
	switch least := headroom.Of(m.size); {
	case m.size == 0, m.free >= max(m.forGuests, least)+lacks:
		return reserve.Background
	case m.backfill.standing == behind && m.free >= least+2*lacks:
		return reserve.Guests
	}
	return ""
}

// admit returns the context in which the copy gets the missing objects. It stops the rebuild of an incomplete copy
// unless all of them fit: a part of a copy would take room, and protect nothing. sizes has the objects that the copy
// must have.
func (m *member) admit(ctx context.Context, missing []format.Name, sizes map[format.Name]int64) (context.Context, error) {
	refused := m.wasRefused(missing)
	if m.registered().Complete && !refused { // a repair restores what the disk had
		return reserve.As(ctx, reserve.Guests), nil
	}
	if _, err := m.check(ctx); err != nil {
		return nil, err
	}
	var all, lacks uint64
	for _, size := range sizes {
		all += uint64(size) + perObject
	}
	for _, n := range missing {
		lacks += uint64(sizes[n]) + perObject
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	b := &m.backfill
	if refused { // another copy has taken them from a job, which must not pass the limit by way of a repair
		if m.classFor(lacks) != reserve.Background {
			return nil, &daemonError{m.copy.Daemon, reserve.ErrForGuests}
		}
		m.refused = nil
	}
	if b.standing == unmeasured {
		if b.standing = fresh; 2*lacks <= all {
			b.standing = behind
		}
	}
	class := m.classFor(lacks)
	if class == "" {
		b.lacks, b.stopped = lacks, time.Now()
		return nil, &daemonError{m.copy.Daemon, reserve.ErrForGuests}
	}
	b.lacks, b.stopped, b.begun = 0, time.Time{}, true
	return reserve.As(ctx, class), nil
}

// isStopped reports whether the disk still has no room for the copy's rebuild. The lock is held.
func (m *member) isStopped() bool {
	return !m.backfill.stopped.IsZero() && m.classFor(m.backfill.lacks) == ""
}

// mayRebuild reports whether the disk may have room for what the copy lacks. The volume may have shrunk since the
// rebuild has stopped.
func (m *member) mayRebuild() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return !m.full && (!m.isStopped() || time.Since(m.backfill.stopped) > stoppedTurns*m.options.Every)
}

// isFutile reports whether a rebuild has begun the copy and can't finish it, and whether it may have taken room.
func (m *member) isFutile() (futile, begun bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.backfill.standing == fresh && (m.isStopped() || m.full && m.classFor(0) == ""), m.backfill.begun
}

// givesUp reports whether a copy is removed because its rebuild has stopped. It stays while the guest's writes need it
// for State.MinCopies. The pause keeps a server that places copies by another rule from causing a loop. The lock is
// held.
func (p *policy) givesUp(m *member) bool {
	futile, begun := m.isFutile()
	if !futile || !begun && time.Since(p.gaveUp) < stoppedTurns*p.opts.Every {
		return false
	}
	var working []format.ID
	for id, other := range p.members {
		if futile, _ := other.isFutile(); !futile && other.answers() {
			working = append(working, id)
		}
	}
	answers := func(id format.ID) bool { return p.members[id].answers() }
	return p.set.Independent(working) >= p.state.MinCopies && p.set.MayGiveUp(m.id, answers)
}

// noteRemoved is called for a copy that has left the set. The lock is held.
func (r *registry) noteRemoved(m *member) {
	if futile, _ := m.isFutile(); futile {
		r.gaveUp = time.Now()
		r.log.Warn("a rebuild is given up, and its copy is removed", "copy", m.id, "err", m.failure(reserve.ErrForGuests))
	}
}
