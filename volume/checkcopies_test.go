package volume

import (
	"context"
	"testing"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/needs"
	"github.com/gravenio/graven/volume/objects"
)

// Two copies lacked an object when the check read it. One of them has been repaired since.
func TestCheckOmitsRepairedObjects(t *testing.T) {
	t.Parallel()
	name := format.Name{Volume: format.ID{1}, Kind: format.KindSegment, Number: format.Number{Number: 1, Term: format.Term{Epoch: 1}}}
	segment, _ := format.NewBuilder(format.Trailer{Name: name, Version: format.Version2}, nil).Finish()
	copyOn := func(daemon string, err error) needs.Copy {
		return needs.Copy{
			ID: format.ID{daemon[0]}, Daemon: daemon,
			Read:   func(context.Context, string) ([]byte, error) { return segment, err },
			Verify: func(context.Context, string) error { return err },
		}
	}
	c, intact := newCopyCheck(nil), copyOn("intact", nil)
	c.bad = []badObject{{name, copyOn("repaired", nil), intact}, {name, copyOn("lacking", objects.ErrNotExist), intact}}
	found, unread := c.classify(t.Context(), func(format.Name) (needed, recent bool) { return true, false })
	if len(found) != 1 || found[0].Daemon != "lacking" || !isMissing(found[0].Why) || len(unread) > 0 {
		t.Errorf("found %+v, and could not read %+v", found, unread)
	}
}
