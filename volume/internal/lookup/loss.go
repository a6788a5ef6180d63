package lookup

import (
	"errors"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// Loss is a set of reasons why an object is of no use, although its store works.
type Loss uint8

// The reasons.
const (
	Absent  Loss = 1 << iota // the object is missing or too short, or its medium can't read it
	Corrupt                  // its bytes are wrong
	Left                     // this copy of the store is no longer used; another copy may have the object
	Refused                  // this process may not read it
	Newer                    // a later release has written it

	// Damaged are the reasons for which no reader gets the object from this store.
	Damaged = Absent | Corrupt
	// Withheld are the reasons for which the store returns no bytes. Asking again does not help.
	Withheld = Absent | Left | Refused
)

// IsLost reports whether an error has one of these reasons. A refusal hides all other reasons of an
// error, because the object may be intact.
func IsLost(err error, reasons Loss) bool {
	if err == nil {
		return false
	}
	if errors.Is(err, objects.ErrRefused) {
		return reasons&Refused != 0
	}
	is := func(reason Loss, kind error) bool { return reasons&reason != 0 && errors.Is(err, kind) }
	return is(Absent, objects.ErrNotExist) || is(Absent, objects.ErrShort) || is(Absent, objects.ErrUnreadable) ||
		is(Corrupt, format.ErrCorrupt) || is(Left, objects.ErrLeft) || is(Newer, format.ErrVersion)
}
