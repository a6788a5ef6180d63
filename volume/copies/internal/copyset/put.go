package copyset

import (
	"iter"
	"maps"

	"github.com/gravenio/graven/volume/format"
)

// Step is what has to be done about an object that is being stored.
type Step int

// The steps. After each one but Again and Done, call Next again.
const (
	Send  Step = iota // send it to these copies, and wait for their answers
	Again             // no complete copy has it: the PUT fails, and may be repeated
	Mark              // ask the copies that have it again (see Set.Lost), then have these called incomplete, with the number of the record
	Add               // ask for another copy: too few have it
	Done              // the PUT succeeds
)

// Next returns the next step for an object. alone says that one copy is enough, since no other disk with room can be had.
func (s *Set) Next(n format.Name, alone bool) (Step, []format.ID) {
	p := s.puts[n]
	if p == nil {
		p = &put{asked: map[format.ID]bool{}, has: map[format.ID]bool{}}
		s.puts[n] = p
	}
	var unsent, has, lacking []format.ID
	complete := false
	for _, id := range s.IDs() {
		m := s.copies[id]
		switch {
		case !p.asked[id]: // also a copy that was added meanwhile
			unsent = append(unsent, id)
		case p.has[id]:
			has, complete = append(has, id), complete || m.Complete
		case m.Complete || m.claimed:
			lacking = append(lacking, id)
		}
	}
	switch {
	case len(unsent) > 0:
		for _, id := range unsent {
			p.asked[id] = true
		}
		return Send, unsent
	case !complete:
		delete(s.puts, n)
		return Again, nil
	case len(lacking) > 0:
		for _, id := range lacking { // else it would be called complete again at once
			s.lack(s.copies[id], n)
		}
		return Mark, lacking
	case s.Independent(has) < Wanted && !alone:
		return Add, nil
	}
	for id, m := range s.copies {
		if !p.has[id] {
			s.lack(m, n)
		}
	}
	delete(s.puts, n)
	return Done, nil
}

// Stored says that a copy has an object durably.
func (s *Set) Stored(n format.Name, id format.ID) {
	if p := s.puts[n]; p != nil {
		p.has[id] = true
		s.Filled(id, n)
	}
}

// Having returns the copies that have an object that is being stored.
func (s *Set) Having(n format.Name) (all []format.ID) {
	for _, id := range s.IDs() {
		if p := s.puts[n]; p != nil && p.has[id] {
			all = append(all, id)
		}
	}
	return all
}

// Lost says that a copy does not answer, or is no longer on its disk: what it took of an object does not count.
func (s *Set) Lost(n format.Name, id format.ID) {
	if p := s.puts[n]; p != nil {
		delete(p.has, id)
	}
}

// Withdraw says that the PUT fails instead of having these copies called incomplete. The volume does not need the object yet, so a copy that is
// registered as complete does not lack it.
func (s *Set) Withdraw(n format.Name, ids []format.ID) {
	for _, id := range ids {
		if m := s.copies[id]; m != nil && m.Complete {
			delete(m.lacks, n)
		}
	}
}

// Unfinished returns the objects whose PUT has begun and not succeeded, although a copy may have them.
func (s *Set) Unfinished() iter.Seq[format.Name] { return maps.Keys(s.puts) }

// Retry has an object sent anew to the copies that lack it: the caller gives up for now, and comes back.
func (s *Set) Retry(n format.Name) {
	if p := s.puts[n]; p != nil {
		p.asked = maps.Clone(p.has)
	}
}
