package copyset

import (
	"testing"

	"github.com/gravenio/graven/volume/format"
)

func TestMayStage(t *testing.T) {
	t.Parallel()
	a, b, c := Copy{format.ID{1}, true, "d1"}, Copy{format.ID{2}, true, "d2"}, Copy{format.ID{3}, false, "d3"}
	for name, one := range map[string]struct {
		copies []Copy
		named  []format.ID
		want   bool
	}{
		"two complete copies":  {[]Copy{a, b}, []format.ID{a.ID, b.ID}, true},
		"one copy":             {[]Copy{a}, []format.ID{a.ID}, false},
		"two on one daemon":    {[]Copy{a, {b.ID, true, "d1"}}, []format.ID{a.ID, b.ID}, false},
		"beside a rebuild":     {[]Copy{a, b, c}, []format.ID{a.ID, b.ID, c.ID}, false},
		"that no head has yet": {[]Copy{a, b}, []format.ID{a.ID}, false},
	} {
		s := New(Record{Number: 1, Copies: one.copies})
		if s.Named(one.named); s.MayStage() != one.want {
			t.Errorf("%s: %v", name, !one.want)
		}
	}
}
