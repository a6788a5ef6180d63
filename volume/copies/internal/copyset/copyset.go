package copyset

import (
	"cmp"
	"maps"
	"slices"

	"github.com/gravenio/graven/volume/format"
)

const (
	// Wanted is how many copies a volume has by default, and how many a PUT needs if there are enough disks.
	Wanted = 2
	// Most is how many copies such a set can have; see [Set.Most].
	Most = format.MaxStores - 1
)

// Copy is a member of a copy set, as it is on record.
type Copy struct {
	ID       format.ID
	Complete bool
	// Daemon has the copy. While a copy moves between the disks of one daemon, both count as one. "" is unlike any other.
	Daemon string
}

// Record is the copy set as the control plane has it. Each change gives it another number.
type Record struct {
	Number uint64
	Copies []Copy
	// Wanted is how many copies the volume shall have; [Wanted] if zero.
	Wanted int
}

// Set is what a gateway knows about the copies of its volume. Make it with New.
type Set struct {
	number uint64
	wanted int // as in the record
	copies map[format.ID]*member
	puts   map[format.Name]*put
	named  int         // how many copies the newest head names
	found  int         // how often a copy was found to lack an object
	known  []format.ID // the copies that were complete, or may have been, when the record last had any
}

type member struct {
	Copy
	lacks    map[format.Name]int // and which finding that was
	compared bool
	named    bool // by the newest head
	left     bool // out of a head that may have been committed since, or be committed soon
	claimed  bool // a request to call it complete may still take effect
}

// mayBeComplete reports whether etcd may call the copy complete without this gateway knowing. No PUT
// has succeeded without the copy since it was claimed, so heads continue to name it. A copy that was
// gone from its disk does not count, even if it is created again.
func (m *member) mayBeComplete() bool { return m.claimed && m.compared && m.named && !m.left }

// put is an object that is being stored.
type put struct {
	asked, has map[format.ID]bool
}

// New returns the set of a gateway that has just opened the volume's log.
func New(r Record) *Set {
	s := &Set{copies: map[format.ID]*member{}, puts: map[format.Name]*put{}}
	s.Learn(r)
	return s
}

// Learn takes the record as it is now.
func (s *Set) Learn(r Record) {
	if len(s.Complete()) > 0 { // if r is a restored record, it does not say how claims have ended
		for _, id := range s.IDs() {
			if m := s.copies[id]; !m.Complete && m.mayBeComplete() {
				s.known = append(s.known, id)
			}
		}
	}
	old, same := s.copies, s.number == r.Number
	s.number, s.wanted, s.copies = r.Number, r.Wanted, map[format.ID]*member{}
	for _, c := range r.Copies {
		m := old[c.ID]
		if m == nil {
			m = &member{lacks: map[format.Name]int{}}
		}
		m.Copy, m.claimed = c, m.claimed && same
		s.copies[c.ID] = m
	}
	if all := s.Complete(); len(all) > 0 {
		s.known = all
	}
}

// Wanted returns how many copies the volume shall have.
func (s *Set) Wanted() int { return max(s.wanted, Wanted) }

// Most returns how many copies the set can have: all but one can be replaced at once, before any is removed.
func (s *Set) Most() int { return 2*s.Wanted() - 1 }

// mostNamed returns how many copies the next head can name. After the wanted number was lowered, copies stay named until they are removed.
func (s *Set) mostNamed() int { return max(s.Most(), s.named) }

// Believed returns the copies that are complete if the record says that none is: those that this gateway knows, or else those that the newest head names. That
// head can be older than the last object that was stored.
func (s *Set) Believed(named []format.ID) []format.ID {
	if len(s.known) == 0 {
		return named
	}
	all := slices.Clone(s.known)
	for _, id := range s.IDs() { // perhaps the answer that called it complete was lost
		if m := s.copies[id]; m.compared && len(m.lacks) == 0 && !slices.Contains(all, id) {
			all = append(all, id)
		}
	}
	return all
}

// Record returns the set as it was last learned. Its copies are sorted.
func (s *Set) Record() Record {
	r := Record{Number: s.number, Wanted: s.wanted}
	for _, id := range s.IDs() {
		r.Copies = append(r.Copies, s.copies[id].Copy)
	}
	return r
}

// IDs returns the IDs of all copies, sorted.
func (s *Set) IDs() []format.ID {
	return slices.SortedFunc(maps.Keys(s.copies), func(a, b format.ID) int { return slices.Compare(a[:], b[:]) })
}

// Restored returns which copies are complete if the record says that none is, since etcd was restored to an earlier state: those that the newest head
// names; see [Set.Believed]. unknown are those that the record lacks, and has to get first.
func Restored(r Record, named []format.ID) (complete, unknown []format.ID) {
	for _, id := range named {
		if !slices.ContainsFunc(r.Copies, func(c Copy) bool { return c.ID == id }) {
			unknown = append(unknown, id)
		}
	}
	return named, unknown
}

// Sources returns the copies to ask for an object, the best first: near, those that are known to have it, and the others.
func (s *Set) Sources(n format.Name, near format.ID) []format.ID {
	all := s.IDs()
	rank := func(id format.ID) int {
		m := s.copies[id]
		switch {
		case m.lacks[n] > 0:
			return 3
		case id == near && m.Complete:
			return 0
		case m.Complete:
			return 1
		}
		return 2
	}
	slices.SortStableFunc(all, func(a, b format.ID) int { return cmp.Compare(rank(a), rank(b)) })
	return all
}

// IsAbsent reports whether an object is lost: each copy of the set has said that it lacks it. A daemon that has no such copy has not said so: the set may be
// an old one. Without a complete copy, it is one, such as after a restore of etcd.
func (s *Set) IsAbsent(lack map[format.ID]bool) bool {
	complete := false
	for id, m := range s.copies {
		if !lack[id] {
			return false
		}
		complete = complete || m.Complete
	}
	return complete
}

// Naming says that a head is about to be committed that names these copies. Until another one names them, the others can't be called complete: after a restore
// of etcd, nobody would know them.
func (s *Set) Naming(ids []format.ID) {
	for id, m := range s.copies {
		m.left = !slices.Contains(ids, id)
	}
}

// Named says that a head has been committed that names these copies: the complete ones.
func (s *Set) Named(ids []format.ID) {
	s.named = len(ids)
	for id, m := range s.copies {
		m.named = slices.Contains(ids, id)
	}
}

// Complete returns the copies that are on record as complete.
func (s *Set) Complete() (all []format.ID) {
	for _, id := range s.IDs() {
		if s.copies[id].Complete {
			all = append(all, id)
		}
	}
	return all
}

// ToName returns the copies that the next head has to name: they lack nothing to which it leads. After a restore of etcd, there can be more than a head
// can name. Those that the newest one names stay then. Until the record has complete copies again, they are those that this gateway knows: the record may lack them.
func (s *Set) ToName() (all []format.ID) {
	if len(s.Complete()) == 0 && len(s.known) > 0 {
		all = s.Believed(nil)
		return all[:min(len(all), s.mostNamed())]
	}
	var others []format.ID
	for _, id := range s.IDs() {
		if m := s.copies[id]; m.Complete || m.mayBeComplete() || m.compared && len(m.lacks) == 0 {
			if m.named {
				all = append(all, id)
			} else {
				others = append(others, id)
			}
		}
	}
	all = append(all, others...)
	return all[:min(len(all), s.mostNamed())]
}

// IsNamed reports whether the newest head names these copies.
func (s *Set) IsNamed() bool {
	next := s.ToName()
	for id, m := range s.copies {
		if m.named != slices.Contains(next, id) {
			return false
		}
	}
	return true
}
