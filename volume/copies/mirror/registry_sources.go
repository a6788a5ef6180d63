package mirror

import (
	"slices"
	"strings"

	"github.com/gravenio/graven/volume/format"
)

// sources returns the copies to ask for an object, the best first, and whether they are this volume's own.
func (r *registry) sources(n format.Name) (all []*member, own bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if own = n.Volume == r.opts.Volume; !own {
		for _, m := range r.origins {
			if m.volume == n.Volume {
				all = append(all, m)
			}
		}
		slices.SortStableFunc(all, func(a, b *member) int { return rank(a) - rank(b) })
	} else {
		near := format.ID{}
		for id, m := range r.members {
			if m.folder.Load() != nil {
				near = id
			}
		}
		for _, id := range r.set.Sources(n, near) {
			all = append(all, r.members[id])
		}
	}
	late := func(m *member) int { // keeps the order but for those that are not likely to answer
		if f := m.folder.Load(); m.silence() > 0 || f != nil && f.hangs() {
			return 1
		}
		return 0
	}
	slices.SortStableFunc(all, func(a, b *member) int { return late(a) - late(b) })
	return all, own
}

// localCopy returns the complete copy on this host if the object is one of the volume's own; nil if there is none that works. Most reads need nothing else.
// Of several it is always the same one, so that the system's cache has each object once.
func (r *registry) localCopy(text string) (first *local) {
	if !strings.HasPrefix(text, r.prefix) {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range r.members {
		if f := m.folder.Load(); f != nil && !f.hangs() && m.registered().Complete && (first == nil || f.dir < first.dir) {
			first = f
		}
	}
	return first
}

// localCopies returns the copies of a volume on this host.
func (r *registry) localCopies(volume format.ID) (all []*member) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if volume == r.opts.Volume {
		for _, m := range r.members {
			if m.folder.Load() != nil {
				all = append(all, m)
			}
		}
		return all
	}
	for _, m := range r.origins {
		if m.folder.Load() != nil && m.volume == volume {
			all = append(all, m)
		}
	}
	return all
}

// originIDs implements [Store.Origins].
func (r *registry) originIDs() (all []format.ID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range r.origins {
		if !slices.Contains(all, m.volume) {
			all = append(all, m.volume)
		}
	}
	return all
}

// isRemote implements [Store.IsRemote].
func (r *registry) isRemote(volume format.ID) bool {
	if len(r.localCopies(volume)) > 0 {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return volume == r.opts.Volume || slices.ContainsFunc(r.origins, func(m *member) bool { return m.volume == volume })
}

// isRetired implements [Store.IsRetired].
func (r *registry) isRetired(origin format.ID) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(r.origins, func(m *member) bool { return m.volume == origin && m.registered().Retired })
}

// areAllRemote implements [Store.GathersAll].
func (r *registry) areAllRemote() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	isHere := func(m *member) bool { return m.folder.Load() != nil }
	for _, m := range r.members {
		if isHere(m) {
			return false
		}
	}
	return !slices.ContainsFunc(r.origins, isHere)
}

func (r *registry) isRemoteAndWhole(m *member, n format.Name) bool {
	if m.folder.Load() != nil || !m.registered().Complete || !m.answers() {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.members[m.id] != m || r.set.Lack(m.id, n) == 0 // nothing is known about an origin's objects
}

func rank(m *member) int {
	switch {
	case !m.registered().Complete:
		return 2
	case m.folder.Load() == nil:
		return 1
	}
	return 0
}
