package gather

import (
	"context"

	"github.com/gravenio/graven/volume/format"
)

// Part is a range of an object.
type Part struct {
	Name format.Name
	Off  int64
	P    []byte // gets the bytes; it may have any content unless Done is set
	Done bool
	// Direct asks for the part also if it is on this host, where it then bypasses the page cache.
	Direct bool
	Copy   format.ID // set by the store: the copy to read, if it is not the client's own
}

// Store is a store that reads many parts faster together than one by one.
type Store interface {
	// Gather reads as many of the parts as it can soon, and marks them as done.
	Gather(ctx context.Context, parts []*Part)
	// GathersAll reports whether Gather is for all objects at present: none is on this host.
	GathersAll() bool
}
