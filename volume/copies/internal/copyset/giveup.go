package copyset

import "github.com/gravenio/graven/volume/format"

// MayGiveUp reports whether an incomplete copy may be removed before it has a successor, with the number of the
// record. Nothing counts on the copy, and another copy is complete for certain. intact is as for [Set.IsSpare].
func (s *Set) MayGiveUp(id format.ID, intact func(format.ID) bool) bool {
	m := s.copies[id]
	return m != nil && !m.Complete && !m.claimed && !m.named && s.others(id, intact) > 0
}
