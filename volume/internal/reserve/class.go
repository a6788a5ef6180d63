package reserve

import (
	"context"
	"fmt"

	"github.com/gravenio/graven/volume/objects"
)

// Class says whose room on a store disk a PUT may take. The zero value is Guests, except for the PUT of a rebuild.
type Class string

// The classes, as they are on the wire.
const (
	Guests     Class = "guests"     // all room but the reserve
	Background Class = "background" // only the room below the fill limit, see headroom.ForGuests
)

// ErrForGuests is the [objects.ErrFull] of a disk that refuses the class Background.
var ErrForGuests = fmt.Errorf("%w: the rest of the disk is kept for guests; "+
	"free some space, add a disk, or raise `graven operator limits --max-fill`", objects.ErrFull)

type classKey struct{}

// As gives the PUTs of a context a class.
func As(ctx context.Context, c Class) context.Context { return context.WithValue(ctx, classKey{}, c) }

// ClassOf returns the class of a context.
func ClassOf(ctx context.Context) Class {
	c, _ := ctx.Value(classKey{}).(Class)
	return c
}

// IsBackground reports whether a context has the class Background.
func IsBackground(ctx context.Context) bool { return ClassOf(ctx) == Background }
