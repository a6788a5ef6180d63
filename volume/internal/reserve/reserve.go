package reserve

import (
	"context"
	"errors"
	"fmt"

	"github.com/gravenio/graven/internal/volumes/headroom"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// Small is the size below which an object is stored in any case: a segment of trims leads to free space.
const Small = 64 << 10

// ErrReached is the [objects.ErrFull] of a store that has only its reserve left.
var ErrReached = fmt.Errorf("%w: no space left but a reserve, which is needed to free space", objects.ErrFull)

// ErrMoving accompanies an [objects.ErrFull] while the store moves to disks with room. Writes wait for that, and do not fail.
var ErrMoving = errors.New("the volume's copies are moving to other disks")

// Bytes returns some halves of the reserve of a store with this size.
func Bytes(size uint64, halves int) uint64 { return headroom.Of(size) / 2 * uint64(halves) }

// OfDisk returns how many bytes a store disk of this size keeps from an object of n bytes.
func OfDisk(size uint64, kind format.Kind, n int64) uint64 {
	if n < Small || kind != format.KindSegment && kind != format.KindMerged {
		return 0
	}
	return Bytes(size, 1) / 2
}

// Keeper is a store that may keep the reserve itself, as [Leaving] says, since it can move to other disks.
type Keeper interface {
	KeepsReserve() bool
}

// IsKeptBy reports whether a store keeps the reserve itself.
func IsKeptBy(store any) bool {
	k, ok := store.(Keeper)
	return ok && k.KeepsReserve()
}

type halvesKey struct{}

// Leaving marks a PUT that has to leave some halves of the reserve.
func Leaving(ctx context.Context, halves int) context.Context {
	return context.WithValue(ctx, halvesKey{}, halves)
}

// Halves returns how many halves of the reserve the PUT of n bytes has to leave.
func Halves(ctx context.Context, n int) int {
	if halves, _ := ctx.Value(halvesKey{}).(int); n >= Small {
		return halves
	}
	return 0
}
