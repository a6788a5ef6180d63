package copyset

import (
	"testing"

	"github.com/gravenio/graven/volume/format"
)

func TestCopiesOnOneDaemonCountAsOne(t *testing.T) {
	t.Parallel()
	old, moved, other := format.ID{1}, format.ID{2}, format.ID{3}
	r := Record{Copies: []Copy{{old, true, "a"}, {moved, true, "a"}, {other, true, "b"}}}
	s, intact := New(r), func(format.ID) bool { return true }
	if s.Named(s.IDs()); s.IsSpare(other, intact) || !s.IsSpare(old, intact) {
		t.Error("only a copy on the daemon that has two may go")
	}
	r.Copies[2].Complete = false
	s.Learn(r)
	var n format.Name
	s.Next(n, false)
	s.Stored(n, old)
	s.Stored(n, moved)
	if step, _ := s.Next(n, false); step != Add {
		t.Errorf("an object on one daemon leads to step %v", step)
	}
}

// The other host has failed during a move between two disks of a daemon.
func TestSecondCopyOfADaemonMakesWay(t *testing.T) {
	t.Parallel()
	old, moved, away := format.ID{1}, format.ID{2}, format.ID{3}
	s := New(Record{Copies: []Copy{{old, true, "a"}, {moved, true, "a"}, {away, true, "b"}}})
	answers := func(id format.ID) bool { return id != away }
	if s.Named([]format.ID{old, away}); s.IsDouble(old, answers) {
		t.Error("a copy goes, although no head names its sibling")
	}
	if s.Named(s.IDs()); !s.IsDouble(old, answers) || s.IsDouble(away, answers) {
		t.Error("only a copy on the daemon that has two may go")
	}
	if s.Damaged(moved, format.Name{}); s.IsDouble(old, answers) {
		t.Error("a copy goes, although its sibling lacks an object")
	}
}
