package volume

import (
	"context"
	"fmt"
	"slices"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/needs"
	"github.com/gravenio/graven/volume/objects"
)

// Copies is a store that keeps the objects in several places; see packages volume/internal/move and
// volume/copies/mirror. Each head names the places that have all of the head's objects, so that the log
// knows them even if the control plane has lost its record.
type Copies interface {
	// Begin is called after the log was read, and before the store is used. named has the places
	// that the newest head names, and isNew means that there has never been a head. The store calls
	// renamed when the next head must name other places, and sweep when a place may have orphaned
	// objects.
	Begin(ctx context.Context, named []format.ID, isNew bool, renamed, sweep func()) error
	// ToName returns the places that have every object stored so far. The next head names them.
	ToName() []format.ID
	// Named reports that a head which names these places is committed.
	Named(ids []format.ID)
	// Each returns the copies that may have an object, each as a store of its own. A read waits for
	// an unavailable copy as long as that copy may have the object, and fails with objects.ErrLeft
	// when the copy is no longer used.
	Each(name string) []objects.Store
	// Suspect reports that some copy has returned corrupt data for an object.
	Suspect(name string)
	// MustName reports whether the newest head names the wrong places.
	MustName() bool
}

// beginStore checks that the newest head names this store. newest is nil if the log has no head.
func (v *Volume) beginStore(ctx context.Context, newest *format.Head) error {
	var named []format.ID
	if newest != nil {
		named = newest.Stores
	}
	if v.store.copies == nil {
		if newest != nil && !slices.Contains(named, v.opts.StoreID) {
			return fmt.Errorf("volume: its store is %v, not %v", named, v.opts.StoreID)
		}
		return nil
	}
	v.store.measureBy(needs.Unknown)
	return v.store.copies.Begin(ctx, named, newest == nil && v.log.Tail() == 0, v.heads.notify, v.sweeper.request)
}

// mustName reports whether another head is needed only to name other copies.
func (hw *headWriter) mustName() bool { return hw.copies != nil && hw.copies.MustName() }

// Lost tells the volume that the store has permanently lost blocks of an object, so that [Stats]
// names the object before a guest reads them.
func (v *Volume) Lost(object string, why error) { v.store.noteDamage(object, why) }
