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

// Copy is one copy of a volume's objects.
type Copy struct {
	ID     format.ID
	Daemon string
	// Read returns a whole object from this copy alone, with the errors of [objects.Store].
	Read func(ctx context.Context, name string) ([]byte, error)
	// Verify has the daemon look at an object. If the object is damaged or missing, the daemon has it repaired, and the error is [format.ErrCorrupt] or
	// [objects.ErrNotExist].
	Verify func(ctx context.Context, name string) error
}

// CompleteIn returns the complete copies that a store has of a volume; none if the store keeps no copies.
func CompleteIn(store objects.Store, volume format.ID) (all []Copy) {
	switch s := store.(type) {
	case Inspected:
		return s.Complete(volume)
	case objects.Joined: // while a volume is being moved, its copies need not have everything
		if places := s.Stores(); len(places) == 1 {
			return CompleteIn(places[0], volume)
		}
	}
	return nil
}
