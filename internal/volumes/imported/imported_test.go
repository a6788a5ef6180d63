package imported

import (
	"testing"

	"github.com/google/uuid"
)

func TestSame(t *testing.T) {
	t.Parallel()
	a, b, plain := ID(uuid.New()), ID(uuid.New()), Unchecked()
	released := ID(uuid.New()) // as releases before checked exports make them
	released[6] = released[6]&0x0f | 0x80
	for name, c := range map[string]struct {
		a, b        ID
		same, known bool
	}{
		"a copy":                       {a, CopyOf(a), true, true},
		"copies of copies":             {CopyOf(a), CopyOf(CopyOf(a)), true, true},
		"another":                      {b, CopyOf(a), false, true},
		"a copy of another":            {CopyOf(b), CopyOf(a), false, true},
		"unchecked":                    {a, plain, false, false},
		"by an older release":          {released, a, false, false},
		"a copy of an unchecked":       {plain, CopyOf(plain), true, true},
		"that copy and its far origin": {a, CopyOf(plain), false, false},
	} {
		if same, known := Same(c.a, c.b); same != c.same || known != c.known {
			t.Errorf("%s: same %t, known %t", name, same, known)
		}
	}
	if one, two := CopyOf(a), CopyOf(a); one == two || !Is(one) || !Is(plain) || !Is(released) || Is(a) || Is(Mark(Replaces)) {
		t.Errorf("copies have the IDs %x and %x", one, two)
	}
}

func TestFind(t *testing.T) {
	t.Parallel()
	mon, own := Snapshot{CopyOf(uuid.New()), "mon", 1}, Snapshot{uuid.New(), "own", 1}
	mark := func(id ID) Snapshot { return Snapshot{id, "mark", 2} }
	for name, c := range map[string]struct {
		all  []Snapshot
		to   string
		size uint64 // 0 for no import
	}{
		"no mark":            {[]Snapshot{mon, own}, "", 0},
		"an image":           {[]Snapshot{mon, mark(Mark(Replaces)), own}, "mark", 2},
		"an increment":       {[]Snapshot{mon, own, mark(MarkChanges(mon.ID))}, "mon", 2},
		"without its base":   {[]Snapshot{own, mark(MarkChanges(mon.ID))}, "mark", 2},
		"a new volume":       {[]Snapshot{mark(Mark(Creates))}, "", 2},
		"the disk is gone":   {[]Snapshot{mark(Mark(Replaces)), mark(MarkOverwrites(1 << 44))}, "", 1 << 44},
		"a finished one too": {[]Snapshot{mark(Mark(Replaces)), mon}, "", 0},
	} {
		if u := Find(c.all); (u == nil) != (c.size == 0) || u != nil && (u.RollbackTo != c.to || u.Size != c.size) {
			t.Errorf("%s: %+v", name, u)
		}
	}
}
