package copyset

import (
	"maps"
	"slices"
	"testing"

	"github.com/gravenio/graven/volume/format"
)

// A copy that was complete until it did not take an object does not count as whole before the object's PUT has ended.
func TestNotWholeWhileItLacksAnObject(t *testing.T) {
	t.Parallel()
	a, b, n := id(1), id(2), name(1)
	s := New(Record{Number: 1, Copies: []Copy{{ID: a, Complete: true}, {ID: b, Complete: true}}})
	s.Compared(b, maps.Keys(map[format.Name]bool{}), func(format.Name) bool { return true })
	s.Next(n, false)
	s.Stored(n, a)
	if step, ids := s.Next(n, false); step != Mark || !slices.Equal(ids, []format.ID{b}) {
		t.Fatalf("step %v, %v", step, ids)
	}
	s.Learn(Record{Number: 2, Copies: []Copy{{ID: a, Complete: true}, {ID: b, Complete: false}}})
	s.Named(s.ToName())
	if s.IsWhole(b) || slices.Contains(s.ToName(), b) {
		t.Error("it counts as whole")
	}
	s.Stored(n, b)
	s.Named(s.ToName())
	if !s.IsWhole(b) {
		t.Error("it has the object, and is not whole")
	}
}

// What a copy has taken of an object does not count when the copy is no longer on its disk: it may be complete again before the object's
// PUT goes on.
func TestEmptiedWhileAnObjectIsStored(t *testing.T) {
	t.Parallel()
	a, b, n := id(1), id(2), name(1)
	s := New(Record{Number: 1, Copies: []Copy{{ID: a, Complete: true}, {ID: b, Complete: true}}})
	s.Next(n, false)
	s.Stored(n, a)
	s.Retry(n) // b has not taken it, and nobody could say so on the record
	s.Gone(a)
	s.Learn(Record{Number: 2, Copies: []Copy{{ID: a, Complete: false}, {ID: b, Complete: true}}})
	s.Compared(a, maps.Keys(map[format.Name]bool{}), func(format.Name) bool { return true })
	s.Learn(Record{Number: 3, Copies: []Copy{{ID: a, Complete: true}, {ID: b, Complete: true}}})
	_, ids := s.Next(n, false)
	for _, to := range ids {
		s.Stored(n, to)
	}
	if step, ids := s.Next(n, false); step != Mark || !slices.Equal(ids, []format.ID{a}) {
		t.Errorf("step %v, %v: the copy lacks the object, and is complete", step, ids)
	}
}

// After a restore of etcd, the record may lack the copies that have the newest objects. Until the gateway has found them, nothing is absent.
func TestNothingIsAbsentWhileNoCopyIsComplete(t *testing.T) {
	t.Parallel()
	a, b := id(1), id(2)
	s := New(Record{Number: 1, Copies: []Copy{{ID: a, Complete: false}}})
	if s.IsAbsent(map[format.ID]bool{a: true}) {
		t.Error("an object is called absent, and no copy is known to be complete")
	}
	s.Learn(Record{Number: 2, Copies: []Copy{{ID: a, Complete: false}, {ID: b, Complete: true}}})
	if s.IsAbsent(map[format.ID]bool{a: true}) || !s.IsAbsent(map[format.ID]bool{a: true, b: true}) {
		t.Error("an object is absent if all copies say so")
	}
}

// A head that is committed while the restored record lacks the copies still names them: the next gateway has nothing else to find them by.
func TestHeadAfterARestore(t *testing.T) {
	t.Parallel()
	s := New(Record{Number: 5, Copies: []Copy{{ID: format.ID{3}, Complete: true}, {ID: format.ID{4}, Complete: true}}})
	s.Learn(Record{Number: 1, Copies: []Copy{{ID: format.ID{1}}, {ID: format.ID{2}}}})
	if got := s.ToName(); !slices.Equal(got, []format.ID{{3}, {4}}) {
		t.Errorf("the head names %v", got)
	}
}
