package copyset

import (
	"maps"
	"slices"
	"testing"

	"github.com/gravenio/graven/volume/format"
)

// These rules matter only when two rare things happen one after the other, so the simulation seldom meets them.

func threeCopies() (s *Set, a, b, c format.ID) {
	a, b, c = id(1), id(2), id(3)
	s = New(Record{Number: 7, Copies: []Copy{{ID: a, Complete: true}, {ID: b, Complete: true}, {ID: c, Complete: false}}})
	for _, one := range []format.ID{a, b, c} {
		s.Compared(one, maps.Keys(map[format.Name]bool{name(1): true}), func(format.Name) bool { return true })
	}
	return s, a, b, c
}

// Before a copy is called complete, a head names it: else a restored etcd would not know it, and the others may be gone by then.
func TestCompleteWhenNamed(t *testing.T) {
	t.Parallel()
	s, a, b, c := threeCopies()
	s.Named([]format.ID{a, b})
	if s.IsWhole(c) || s.IsNamed() {
		t.Error("a copy may be called complete that no head names")
	}
	s.Named(s.ToName())
	if !s.IsWhole(c) || !s.IsNamed() {
		t.Error("a copy that lacks nothing can't be called complete")
	}
}

// A copy that lacks nothing again is not called complete while a head is on its way that does not name it.
func TestCompleteBesideAHead(t *testing.T) {
	t.Parallel()
	s, a, b, c := threeCopies()
	s.Named([]format.ID{a, b, c})
	s.Damaged(c, name(1))
	s.Naming(s.ToName())
	if s.Filled(c, name(1)); s.IsWhole(c) {
		t.Error("the copy may be called complete, and the next head will not name it")
	}
	s.Named([]format.ID{a, b})
	next := s.ToName()
	s.Naming(next)
	if s.Named(next); !s.IsWhole(c) {
		t.Error("a copy that a head names again can't be called complete")
	}
}

// claimedAndBehind returns a set with a copy that etcd may call complete, since the answer was
// lost. The copy has not taken an object, whose PUT now waits for the control plane.
func claimedAndBehind(t *testing.T) (*Set, format.ID) {
	t.Helper()
	s, a, b, c := threeCopies()
	s.Named(s.ToName())
	s.Claimed(c)
	s.Next(name(2), false)
	s.Stored(name(2), a)
	s.Stored(name(2), b)
	if step, _ := s.Next(name(2), false); step != Mark {
		t.Fatalf("the PUT continues with step %d", step)
	}
	return s, c
}

// An operator may rely on such a copy and replace the other disks, so it has to survive a restore.
func TestClaimedCopyStaysNamed(t *testing.T) {
	t.Parallel()
	marked := func(s *Set, _ format.ID) { s.Learn(Record{Number: 8, Copies: s.Record().Copies}) }
	restored := func(s *Set, _ format.ID) { s.Learn(Record{Number: 2, Copies: []Copy{{ID: id(1)}}}) }
	leftOut := func(s *Set, _ format.ID) { s.Naming(s.Complete()) }
	type events []func(*Set, format.ID)
	for what, want := range map[string]struct {
		after events
		named bool
	}{
		"without an answer":        {nil, true},
		"after a restore of etcd":  {events{restored}, true},
		"registered as incomplete": {events{marked}, false},
		"incomplete, and restored": {events{marked, restored}, false},
		"gone from its disk":       {events{(*Set).Gone}, false},
		"left out of a head":       {events{leftOut}, false},
	} {
		s, c := claimedAndBehind(t)
		for _, happen := range want.after {
			happen(s, c)
		}
		if got := slices.Contains(s.ToName(), c); got != want.named {
			t.Errorf("%s: the next head names the copy: %v, want %v", what, got, want.named)
		}
	}
}

// A copy is removed only if two others are complete and intact, and the newest head names them.
func TestSpare(t *testing.T) {
	t.Parallel()
	s, a, b, c := threeCopies()
	fine := func(format.ID) bool { return true }
	s.Named([]format.ID{a})
	if s.IsSpare(c, fine) {
		t.Error("the newest head names only one other copy")
	}
	s.Named([]format.ID{a, b})
	if !s.IsSpare(c, fine) || s.IsSpare(c, func(o format.ID) bool { return o != b }) || s.IsSpare(a, fine) {
		t.Error("which copies can go does not follow from the others")
	}
	if s.Damaged(b, name(1)); s.IsSpare(c, fine) {
		t.Error("another copy is damaged")
	}
}
