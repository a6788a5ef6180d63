package needs

import (
	"context"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// Inspected is a store whose copies can be read one by one.
type Inspected interface {
	// Complete returns the copies that are registered as complete: those of the store's volume, or of a volume from which that one was cloned.
	Complete(volume format.ID) []Copy
}

// Parted is an Inspected store in which a copy has only some of the volume's objects.
type Parted interface {
	// CompleteWith returns the complete copies of the part that has an object.
	CompleteWith(ctx context.Context, n format.Name) []Copy
}

// Copy is one copy of a volume's objects.
type Copy struct {
	ID     format.ID
	Daemon string
	// Read returns a whole object from this copy alone, with the errors of [objects.Store].
	Read func(ctx context.Context, name string) ([]byte, error)
	// List is [objects.Store.List] for this copy alone.
	List Listing
	// Verify has the daemon look at an object. If the object is damaged or missing, the daemon has it repaired, and the error is [format.ErrCorrupt] or
	// [objects.ErrNotExist].
	Verify func(ctx context.Context, name string) error
}

// CompleteIn returns the complete copies that must have an object; none if the store keeps no copies.
func CompleteIn(ctx context.Context, store objects.Store, n format.Name) (all []Copy) {
	switch s := store.(type) {
	case Parted:
		return s.CompleteWith(ctx, n)
	case Inspected:
		return s.Complete(n.Volume)
	case objects.Joined: // while a volume is being moved, its copies need not have everything
		if places := s.Stores(); len(places) == 1 {
			return CompleteIn(ctx, places[0], n)
		}
	}
	return nil
}
