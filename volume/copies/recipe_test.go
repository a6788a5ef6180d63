package copies

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"testing"

	"github.com/gravenio/graven/internal/auth/grant"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

const recordBlocks = 16

// ring is a replica of a log, which has the blocks of one segment in its records.
type ring struct {
	blocks []byte
	asked  []LogPart
	err    error // of the replica
	unread error // of its medium
}

// recipe returns a segment of true size, its recipe, and the log that has its blocks.
func recipe(t testing.TB, number uint64) (name string, whole, recipe []byte, log *ring) {
	t.Helper()
	name, b := object(t, format.KindSegment, number, format.MaxBlocks)
	var from []format.Source
	for i := range uint64(format.MaxBlocks / recordBlocks) {
		from = append(from, format.Source{LSN: i, Blocks: recordBlocks})
	}
	front := format.FrontSize(format.Version2, format.KindSegment, format.MaxBlocks)
	log = &ring{blocks: slices.Clone(b[front:][:format.MaxBlocks*format.BlockSize])}
	return name, b, format.EncodeRecipe(b, from), log
}

func (r *ring) log(_ context.Context, part LogPart) (func(p []byte, lsn uint64, off int) error, error) {
	r.asked = append(r.asked, part)
	return func(p []byte, lsn uint64, off int) error {
		copy(p, r.blocks[int(lsn)*recordBlocks*format.BlockSize+off:])
		return r.unread
	}, r.err
}

// An agent builds a segment from its replica of the log that the grant names. If that is not possible, or has other bytes, it stores nothing.
func TestBuildFromLog(t *testing.T) {
	t.Parallel()
	name, b, recipe, log := recipe(t, 1)
	d := opened(t, formatted(t, t.TempDir()), Options{Log: log.log})
	if err := d.Create(copyID, ownerID); err != nil {
		t.Fatal(err)
	}
	p := newPlane(t, 'a')
	c, ctx := serve(t, d, Guarded(d, p.trust)), t.Context()
	if err := c.PutByRecipe(ctx, name, recipe); !errors.Is(err, ErrRights) {
		t.Errorf("without a grant: %v", err)
	}
	c.SetGrant(p.grant(t, func(c *grant.StoreClaims) { c.LogID = "v1's" }))
	refused := func(what string, recipe []byte) {
		t.Helper()
		if err := c.PutByRecipe(ctx, name, recipe); !errors.Is(err, ErrRecipe) {
			t.Errorf("%s: %v", what, err)
		}
		if err := c.Get(ctx, name, 0, make([]byte, 1)); !errors.Is(err, objects.ErrNotExist) {
			t.Errorf("%s: the object is there: %v", what, err)
		}
		if left, err := filepath.Glob(filepath.Join(Folder(d.dir, copyID), ownerID, "*", "*")); err != nil || len(left) > 0 {
			t.Errorf("%s: left are %v, %v", what, left, err)
		}
	}
	refused("a recipe of another version", append([]byte{9}, recipe[1:]...))
	refused("half a recipe", recipe[:len(recipe)/2])
	log.err = errors.New("the replica is behind")
	refused("no replica", recipe)
	log.err, log.unread = nil, errors.New("a bad sector")
	refused("an unreadable ring", recipe)
	log.unread = nil
	log.blocks[len(log.blocks)-1] ^= 1
	refused("a ring that was overwritten", recipe)
	log.blocks[len(log.blocks)-1] ^= 1
	if err := c.PutByRecipe(ctx, name, recipe); err != nil {
		t.Fatal(err)
	}
	if got, err := c.Tail(ctx, name, MaxObject); err != nil || !slices.Equal(got, b) {
		t.Errorf("the object has %d bytes, not %d, or others: %v", len(got), len(b), err)
	}
	if s := d.Status(); s.FromLog != uint64(len(b)) || s.Used != uint64(len(b)) {
		t.Errorf("the disk says %+v", s)
	}
	if last := log.asked[len(log.asked)-1]; last != (LogPart{Log: "v1's", Epoch: 3, Nonce: 7}) {
		t.Errorf("the agent has asked for %+v", last)
	}
	if err := c.PutByRecipe(ctx, name, recipe); err != nil {
		t.Errorf("the same again: %v", err)
	}
	if err := c.PutByRecipe(ctx, name, make([]byte, format.MaxLink+1)); !errors.Is(err, ErrRequest) {
		t.Errorf("a recipe that is too long: %v", err)
	}
}

// An agent without a log gets the bytes.
func TestAgentsWithoutRecipes(t *testing.T) {
	t.Parallel()
	name, b, recipe, _ := recipe(t, 1)
	d := withCopy(t)
	c := serve(t, d, Handler(d))
	if err := c.PutByRecipe(t.Context(), name, recipe); !errors.Is(err, ErrRecipe) {
		t.Errorf("the recipe: %v", err)
	}
	if err := c.Put(t.Context(), name, b); err != nil {
		t.Errorf("the bytes: %v", err)
	}
}
