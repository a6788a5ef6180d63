package volume

import (
	"context"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/layout"
	"github.com/gravenio/graven/volume/objects"
)

// minRecipe is the size of the smallest object that is worth a recipe, in bytes.
const minRecipe = 256 << 10

// deferrer is a [Log] that may hold records back from some replicas; see replog.Writer.
type deferrer interface{ SendAll() }

var _ deferrer = writer{}

// sendSegment sends a segment to the store. A store on hosts with replicas of the log also gets a
// recipe, because those hosts already have the blocks.
func (pk *packer) sendSegment(ctx context.Context, s *layout.Segment, object []byte) error {
	name := pk.upload.name(format.KindSegment, s.Number).String()
	if store, ok := pk.upload.store.backend.(objects.ByRecipe); ok && len(object) >= minRecipe {
		if recipe := format.EncodeRecipe(object, pk.state.version, sourcesOf(s)); recipe != nil {
			if log, ok := pk.log.(deferrer); ok {
				log.SendAll() // or a host with a deferred replica would wait for the last blocks
			}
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
