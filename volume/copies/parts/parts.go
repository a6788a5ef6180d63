package parts

import (
	"context"

	"golang.org/x/time/rate"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/needs"
)

// Member is a copy set's view of the volume of which it is a part.
type Member interface {
	// Listed takes the objects of one copy. It reports whether the other copies must be compared again.
	Listed(names map[format.Name]int64, complete bool) (news bool)
	// Claims reports whether this part must have an object, if the volume needs it. It does not wait.
	Claims(n format.Name) bool
	// Needs returns the needed objects that this part claims; nil if nobody says what the volume needs.
	Needs(ctx context.Context) (*needs.Set, error)
	// MayShrink returns false if a copy that can't be listed may have the only instance of a needed object.
	MayShrink(ctx context.Context) bool
	// Elsewhere returns an intact object from another part. The error is objects.ErrNotExist if no other part has it intact.
	Elsewhere(ctx context.Context, n format.Name) ([]byte, error)
	// Fill waits for the turn of a rebuild onto a disk. intact counts the part's other complete, available copies.
	Fill(ctx context.Context, disk format.ID, intact int) (limit *rate.Limiter, done func(), err error)
}

// Load says how well a part can take objects, by its complete copies. Sizes are 0 until a disk has answered.
type Load struct {
	Usable  bool // a copy is available
	Healthy bool // two copies are available, and no copy is unavailable
	Local   bool // a copy is on this host
	Tight   bool // the disk of an available copy is; see headroom.IsTight
	// Degraded says that too few copies are complete and available, and that another copy is unavailable or being
	// filled.
	Degraded bool
	// Free and Size are those of Fullest, the disk with the least room.
	Fullest    format.ID
	Free, Size uint64
	Smallest   uint64 // the size of the smallest disk
}

// IsData reports whether an object can be in any part. The first part has all other objects.
func IsData(n format.Name) bool {
	return n.Kind == format.KindSegment || n.Kind == format.KindMerged || n.Kind == format.KindStage
}
