package move

import (
	"bytes"
	"context"
	"errors"
	"testing"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// oneCopy has one object, or fails without it.
type oneCopy struct {
	objects.Store
	b []byte
}

func (c oneCopy) Tail(context.Context, string, int64) ([]byte, error) {
	if c.b == nil {
		return nil, errFault
	}
	return c.b, nil
}

type someCopies struct {
	Copies
	all []objects.Store
}

func (c someCopies) Each(string) []objects.Store { return c.all }
func (someCopies) Suspect(string)                {}

// The former store is emptied after a move, so the new one has to get each block that any copy has intact.
func TestDamagedObjectIsMended(t *testing.T) {
	t.Parallel()
	n := format.Name{Volume: format.ID{1}, Kind: format.KindSegment, Number: format.Number{Number: 1}}
	builder := format.NewBuilder(format.Trailer{Name: n, Version: format.Version2}, nil)
	for i := range uint64(2) {
		if _, err := builder.Add(i, func(p []byte) error { p[0] = 1; return nil }); err != nil {
			t.Fatal(err)
		}
	}
	whole, _ := builder.Finish()
	first, second := bytes.Clone(whole), bytes.Clone(whole)
	first[format.BlockSize]++
	second[2*format.BlockSize]++
	with := func(other []byte) ([]byte, error) {
		return (&place{copies: someCopies{all: []objects.Store{oneCopy{b: first}, oneCopy{b: other}}}}).mend(t.Context(), n, first)
	}
	if b, err := with(second); err != nil || !bytes.Equal(b, whole) {
		t.Errorf("damaged at different blocks, it is not made whole: %v", err)
	}
	if _, err := with(nil); !errors.Is(err, errFault) {
		t.Errorf("while the other copy is away: %v", err)
	}
	if b, err := (&place{}).mend(t.Context(), n, first); err != nil || !format.IsAsBuilt(b, n) {
		t.Errorf("from a folder, it stays an object that agents refuse: %v", err)
	}
}
