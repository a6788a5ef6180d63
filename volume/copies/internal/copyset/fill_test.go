package copyset

import (
	"testing"

	"github.com/gravenio/graven/volume/format"
)

// After a restore of etcd, a set can have more copies than a head can name. The head then names as many as it can, and the same ones each time.
func TestMoreCopiesThanAHeadNames(t *testing.T) {
	t.Parallel()
	r := Record{Number: 1}
	for i := range Most + 2 {
		r.Copies = append(r.Copies, Copy{ID: id(i + 1), Complete: true})
	}
	s := New(r)
	s.Named([]format.ID{id(Most + 1), id(Most + 2)})
	named := s.ToName()
	if len(named) != Most {
		t.Fatalf("a head has to name %d copies", len(named))
	}
	if s.Named(named); !s.IsNamed() {
		t.Error("the next head has to name others")
	}
	for _, n := range []int{Most + 1, Most + 2} {
		if !s.copies[id(n)].named {
			t.Errorf("copy %d was named, and is no longer", n)
		}
	}
}

func TestThirdCopyIsNoSpare(t *testing.T) {
	t.Parallel()
	for wanted, spare := range map[int]bool{0: true, 2: true, 3: false} {
		s := New(Record{Wanted: wanted, Copies: []Copy{{ID: id(1), Complete: true}, {ID: id(2), Complete: true}, {ID: id(3), Complete: true}}})
		if s.Named(s.ToName()); s.IsSpare(id(1), func(format.ID) bool { return true }) != spare {
			t.Errorf("with %d wanted copies, spare is not %v", wanted, spare)
		}
	}
}
