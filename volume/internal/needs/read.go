package needs

import (
	"context"
	"maps"
	"math"
	"sync"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/lookup"
)

// Reader reads the last bytes of an object, up to most of them, as [objects.Store] does.
type Reader func(ctx context.Context, name string, most int64) ([]byte, error)

// Found is what a volume needs by the objects that were read.
type Found struct {
	// Sizes has the needed objects, and for each a size that it has at least.
	Sizes map[format.Name]int64
	// Unusable has the needed objects that are missing or damaged, and without which it is not known what else is needed.
	Unusable []format.Name
	// Unheld says that a deleted volume's checkpoint keeps no snapshot for one of the clones.
	Unheld bool
}

// Set returns what was found. A partial set keeps every object.
func (f *Found) Set() *Set {
	return &Set{All: maps.All(f.Sizes), Keeps: func(n format.Name) bool {
		if n.Kind == format.KindCopy {
			n.Kind = format.KindCheckpoint
		}
		_, ok := f.Sizes[n]
		return ok || len(f.Unusable) > 0 || f.Unheld
	}}
}

// finder reads objects to find others.
type finder struct {
	Found
	volume format.ID
	read   Reader
	mu     sync.Mutex // guards Found while pages are read
}

func newFinder(volume format.ID, read Reader) *finder {
	return &finder{Found: Found{Sizes: map[format.Name]int64{}}, volume: volume, read: read}
}

// unusable has the reasons for which an object must be repaired.
const unusable = lookup.Damaged | lookup.Refused

func (f *finder) checkpoints() lookup.Reader {
	object := func(ctx context.Context, n format.Name) (*format.Checkpoint, error) {
		b, err := f.read(ctx, n.String(), math.MaxInt32)
		if err != nil {
			return nil, err
		}
		return lookup.Decode(b, n)
	}
	return lookup.Reader{Volume: f.volume, Object: object, Lost: unusable}
}

// checkpoint reads a needed checkpoint or map. It returns nil if that is lost.
func (f *finder) checkpoint(ctx context.Context, at format.Number) (*format.Checkpoint, error) {
	top, _, err := f.checkpoints().Read(ctx, at)
	if lookup.IsLost(err, unusable) {
		f.lacks(at)
		return nil, nil
	}
	return top, err
}

// lacks adds a checkpoint that is needed and lost.
func (f *finder) lacks(at format.Number) {
	n := checkpoint(f.volume, at)
	f.Sizes[n], f.Unusable = format.TrailerSize, append(f.Unusable, n)
}
