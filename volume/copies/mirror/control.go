package mirror

import (
	"context"
	"errors"
	"time"

	"github.com/gravenio/graven/volume/copies/internal/copyset"
	"github.com/gravenio/graven/volume/format"
)

// ErrChanged means that the copy set has another number than the change was for, or does not allow it.
var ErrChanged = errors.New("the list of copies has changed")

// Control is the control plane, which has the copy set on record.
type Control interface {
	// Change makes changes of the set if it has this number, and returns the set as it is then. Without a change, the number is not compared. If the error is
	// not ErrChanged, the change may have been made, or may be made later.
	Change(ctx context.Context, c Change) (*State, error)
}

// Change is what is to be changed in a copy set; see the contract's ChangeCopiesRequest.
type Change struct {
	Number                              uint64
	Incomplete, Complete, Remove, Adopt []format.ID
	Add                                 bool

	// These are for a volume with several parts.
	Part                      string
	Parts                     []string
	Create, Abandon, Discover bool
	FullDisks                 []format.ID
	// Fresh forbids to answer an empty change with an earlier answer.
	Fresh bool
}

// IsEmpty reports whether the request only asks for the set.
func (c *Change) IsEmpty() bool {
	return !c.Add && !c.Create && !c.Abandon && !c.Discover && len(c.Incomplete)+len(c.Complete)+len(c.Remove)+len(c.Adopt)+len(c.Parts) == 0
}

// State is a copy set on record, with what is needed to use it.
type State struct {
	Number uint64
	// Wanted is how many copies the volume shall have; two if zero.
	Wanted int
	// MinCopies is how many copies must have an object, also while no other host has room.
	MinCopies int
	Copies    []Copy
	// Origins are copies of the volumes from which this one was cloned.
	Origins []Copy
	// NoDisk says why no copy was added although one was wanted.
	NoDisk string
	// Grant is for the daemons.
	Grant string
	// Deleted is nil unless the volume was deleted before its clones.
	Deleted *Deleted
	// Parts are the further parts of the volume and of its origins. The other fields describe first parts.
	Parts []Part
	// PartBytes is the size to which a part grows; 0 if that depends on the volume and the disks.
	PartBytes int64
}

// Deleted says what a deleted volume still needs.
type Deleted struct {
	Checkpoint format.Number // its last one
	Clones     []format.ID   // those that are not being deleted
}

// Condition is how a copy's daemon and disk are.
type Condition string

// The conditions.
const (
	OK       Condition = "ok"
	Draining Condition = "draining" // it works, and the copy shall move
	Down     Condition = "down"
	Failed   Condition = "failed" // the daemon is up, and its disk does not work
	Lost     Condition = "lost"   // the daemon was deleted, or has another disk
)

// Copy is a copy of a volume's objects.
type Copy struct {
	ID, Volume, Disk format.ID
	Daemon           string
	Complete         bool
	Condition        Condition
	Away             time.Duration // for how long the daemon has been down, or its disk has failed
	Postponed        bool          // its daemon is in maintenance, so it may return however long it is away
	Address          string
	Dir              string // the disk's folder on the daemon's host
	Retired          bool   // its volume was deleted
}

func (s *State) record() copyset.Record {
	r := copyset.Record{Number: s.Number, Wanted: s.Wanted}
	for i := range s.Copies {
		r.Copies = append(r.Copies, copyset.Copy{ID: s.Copies[i].ID, Complete: s.Copies[i].Complete, Daemon: s.Copies[i].Daemon})
	}
	return r
}
