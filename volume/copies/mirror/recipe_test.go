package mirror

import (
	"context"
	"errors"
	"testing"

	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/format"
)

// A host with a replica of the log builds a segment from it, and gets the bytes if it can't. So does one without a replica.
func TestPutByRecipe(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	var behind error
	n, b := c.object(1, format.MaxBlocks)
	front := format.FrontSize(format.Version2, format.KindSegment, format.MaxBlocks)
	recipe := format.EncodeRecipe(b, []format.Source{{LSN: 64, Blocks: format.MaxBlocks}})
	c.hosts[0].stop()
	c.hosts[0].options.Log = func(context.Context, copies.LogPart) (func(p []byte, lsn uint64, off int) error, error) {
		return func(p []byte, _ uint64, off int) error { copy(p, b[front+off:]); return nil }, behind
	}
	c.hosts[0].start()
	s := c.gateway(c.options(), nil)
	for _, why := range []error{nil, errors.New("the replica is behind")} {
		behind = why
		if err := s.PutByRecipe(t.Context(), n.String(), b, recipe); err != nil {
			t.Fatal(err)
		}
		if one, other := c.hosts[0].disk.Status().FromLog, c.hosts[1].disk.Status().FromLog; one != uint64(len(b)) || other != 0 {
			t.Errorf("%d and %d bytes were built from logs", one, other)
		}
		for _, h := range c.hosts {
			if !c.has(h, n, b) {
				t.Errorf("%s lacks the object", h.name)
			}
		}
		if err := s.Delete(t.Context(), n.String()); err != nil {
			t.Fatal(err)
		}
	}
	if names, all := c.complete(); all != 2 || len(names) != 2 {
		t.Errorf("of %d copies, %s are complete", all, names)
	}
}
