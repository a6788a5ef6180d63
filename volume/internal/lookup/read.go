package lookup

import (
	"context"

	"github.com/gravenio/graven/volume/format"
)

// Kinds are the kinds of a checkpoint's two objects; read-only. A disk can't be opened without its
// checkpoint, and the objects of older checkpoints get deleted, so each checkpoint is stored twice.
var Kinds = []format.Kind{format.KindCheckpoint, format.KindCopy}

// Decode decodes either object of a checkpoint, which may be map-only.
func Decode(b []byte, name format.Name) (*format.Checkpoint, error) {
	name.Kind = format.KindCheckpoint
	top, err := format.DecodeMap(b, name)
	if err != nil {
		return nil, err
	}
	return top, nil
}

// Reader reads the checkpoints of a volume.
type Reader struct {
	Volume format.ID
	// Object fetches an object, and passes it to [Decode].
	Object func(context.Context, format.Name) (*format.Checkpoint, error)
	// Lost has the reasons for which the caller gives a checkpoint up.
	Lost Loss
}

// Read reads a checkpoint or a map, if necessary from its second copy. first is the error of the
// first copy. err has a reason in r.Lost only if the errors of both copies have one.
func (r Reader) Read(ctx context.Context, at format.Number) (top *format.Checkpoint, first, err error) {
	top, first = r.Object(ctx, format.Name{Volume: r.Volume, Kind: format.KindCheckpoint, Number: at})
	if err = first; IsLost(first, r.Lost|Withheld) {
		top, err = r.Object(ctx, format.Name{Volume: r.Volume, Kind: format.KindCopy, Number: at})
	}
	switch {
	case err == nil:
		return top, first, nil
	case IsLost(err, r.Lost):
		return nil, first, first
	}
	return nil, first, err
}
