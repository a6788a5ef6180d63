package volume

import (
	"context"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/layout"
	"github.com/gravenio/graven/volume/objects"
)

// minRecipe is the size of the smallest object that is worth a recipe, in bytes.
const minRecipe = 256 << 10

// deferrer is a [Log] that may hold records back from some replicas; see replog.Writer.
type deferrer interface{ SendAll() }

var _ deferrer = writer{}

// recipeFor returns how hosts that have a segment's blocks can build it, or nil. The blocks are in
// their replicas of the log, or the first ones are in a stage.
func (pk *packer) recipeFor(s *layout.Segment, object []byte, blocks, staged int) []byte {
	_, follows := pk.upload.store.backend.(objects.ByRecipe)
	switch {
	case staged > 0:
		return format.EncodeLink(object, blocks, s.Staged()[0].Staged.Stage, staged)
	case !follows, len(object) < minRecipe, len(s.Staged()) > 0:
		return nil
	}
	return format.EncodeRecipe(object, sourcesOf(s))
}

// sendSegment sends a segment to the store, with its recipe if there is one.
func (pk *packer) sendSegment(ctx context.Context, s *layout.Segment, object, recipe []byte) error {
	name := pk.upload.name(format.KindSegment, s.Number).String()
	store, ok := pk.upload.store.backend.(objects.ByRecipe)
	if !ok || recipe == nil {
		return pk.upload.store.backend.Put(ctx, name, object)
	}
	if log, ok := pk.log.(deferrer); ok {
		log.SendAll() // or a host with a deferred replica would wait for the last blocks
	}
	return store.PutByRecipe(ctx, name, object, recipe)
}

// sourcesOf returns where the log has the segment's blocks, in their order.
func sourcesOf(s *layout.Segment) (all []format.Source) {
	s.Pieces(func(_, blocks uint64, at layout.LogRef) bool {
		if !at.Zero {
			all = append(all, format.Source{LSN: at.LSN, Block: at.Block, Blocks: uint32(blocks)})
		}
		return true
	})
	return all
}
