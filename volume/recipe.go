package volume

import (
	"context"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/layout"
	"github.com/gravenio/graven/volume/objects"
)

// leastRecipe is the size of the smallest object for which a recipe pays, in bytes.
const leastRecipe = 256 << 10

// sendSegment stores a segment. A store on hosts with replicas of the log also gets the recipe, since they have the blocks.
func (pk *packer) sendSegment(ctx context.Context, s *layout.Segment, object []byte) error {
	name := pk.upload.name(format.KindSegment, s.Number).String()
	if store, ok := pk.upload.store.backend.(objects.ByRecipe); ok && len(object) >= leastRecipe {
		if recipe := format.EncodeRecipe(object, pk.state.version, sourcesOf(s)); recipe != nil {
			return store.PutByRecipe(ctx, name, object, recipe)
		}
	}
	return pk.upload.store.backend.Put(ctx, name, object)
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
