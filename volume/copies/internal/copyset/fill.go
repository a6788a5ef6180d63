package copyset

import (
	"iter"
	"slices"

	"github.com/gravenio/graven/volume/format"
)

// Compared takes the objects that a copy must have. has is what the copy had when it was listed.
func (s *Set) Compared(id format.ID, needed iter.Seq[format.Name], has func(format.Name) bool) {
	m := s.copies[id]
	if m == nil {
		return
	}
	for n := range needed {
		if !has(n) {
			s.lack(m, n)
		}
	}
	m.compared = true
}

// Damaged says that a copy has an object that is damaged: it lacks it, and stays what it is on record.
func (s *Set) Damaged(id format.ID, n format.Name) {
	if m := s.copies[id]; m != nil {
		s.lack(m, n)
	}
}

func (s *Set) lack(m *member, n format.Name) {
	s.found++
	m.lacks[n] = s.found
}

// Gone says that a copy is no longer on its disk. If the disk gets it again, that one is empty, so it has to be compared anew,
// and lacks what is being stored.
func (s *Set) Gone(id format.ID) {
	for _, p := range s.puts {
		delete(p.has, id)
	}
	if m := s.copies[id]; m != nil {
		m.compared, m.lacks = false, map[format.Name]int{}
	}
}

// IsCompared reports whether a copy was compared since it is in the set.
func (s *Set) IsCompared(id format.ID) bool { return s.copies[id] != nil && s.copies[id].compared }

// Missing returns what a copy is known to lack.
func (s *Set) Missing(id format.ID) (all []format.Name) {
	if m := s.copies[id]; m != nil {
		for n := range m.lacks {
			all = append(all, n)
		}
	}
	return all
}

// Lacks returns how many objects a copy is known to lack.
func (s *Set) Lacks(id format.ID) int {
	if m := s.copies[id]; m != nil {
		return len(m.lacks)
	}
	return 0
}

// Filled says that a copy has got an object that it lacked.
func (s *Set) Filled(id format.ID, n format.Name) {
	if m := s.copies[id]; m != nil {
		delete(m.lacks, n)
	}
}

// Lack returns a number for the fact that a copy lacks an object, or 0 if that is not known. It changes when the object is stored, and the copy does not take it.
func (s *Set) Lack(id format.ID, n format.Name) int {
	if m := s.copies[id]; m != nil {
		return m.lacks[n]
	}
	return 0
}

// Needless says that a copy does not need an object that it lacked when [Set.Lack] returned this number: it was deleted.
func (s *Set) Needless(id format.ID, n format.Name, lack int) {
	if m := s.copies[id]; m != nil && m.lacks[n] == lack {
		delete(m.lacks, n)
	}
}

// Forget says that an object was deleted.
func (s *Set) Forget(n format.Name) {
	delete(s.puts, n) // a failed PUT may have been repeated in another part
	for _, m := range s.copies {
		delete(m.lacks, n)
	}
}

// IsWhole reports whether a copy may be called complete, with the number of the record: it lacks nothing, and the newest head says so.
func (s *Set) IsWhole(id format.ID) bool {
	m := s.copies[id]
	return m != nil && !m.Complete && m.compared && m.named && !m.left && len(m.lacks) == 0
}

// Claimed says that a copy is about to be called complete. Until the record has another number, nobody knows whether that has taken effect, or will.
func (s *Set) Claimed(id format.ID) {
	if m := s.copies[id]; m != nil {
		m.claimed = true
	}
}

// IsSpare reports whether a copy may be removed, with the number of the record. intact reports whether another one is at hand, without damage.
func (s *Set) IsSpare(id format.ID, intact func(format.ID) bool) bool {
	return s.copies[id] != nil && s.others(id, intact) >= s.Wanted()
}

// IsHindrance reports whether an incomplete copy that does not come back may be removed: the set can't have another one before.
func (s *Set) IsHindrance(id format.ID, intact func(format.ID) bool) bool {
	m := s.copies[id]
	return m != nil && !m.Complete && !m.claimed && !m.named && len(s.copies) >= s.Most() && s.others(id, intact) > 0
}

// IsDouble reports whether a copy may be removed since its daemon has another, and the set can't have one on a further daemon before.
func (s *Set) IsDouble(id format.ID, intact func(format.ID) bool) bool {
	m := s.copies[id]
	sibling := func(o format.ID) bool { return s.copies[o].Daemon == m.Daemon && intact(o) }
	return m != nil && m.Daemon != "" && len(s.copies) >= s.Most() && s.others(id, sibling) > 0
}

// others returns how many other copies are complete for certain, also after a restore of etcd.
func (s *Set) others(id format.ID, intact func(format.ID) bool) int {
	var all []format.ID
	for o, m := range s.copies {
		if o != id && m.Complete && m.named && len(m.lacks) == 0 && intact(o) {
			all = append(all, o)
		}
	}
	return s.Independent(all)
}

// Independent returns on how many daemons these copies of the set are.
func (s *Set) Independent(ids []format.ID) (n int) {
	for i, id := range ids {
		if daemon := s.copies[id].Daemon; daemon == "" || !slices.ContainsFunc(ids[:i], func(o format.ID) bool { return s.copies[o].Daemon == daemon }) {
			n++
		}
	}
	return n
}
