package volume

import (
	"context"
	"fmt"
	"slices"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/needs"
	"github.com/gravenio/graven/volume/objects"
)

// Copies is a store that keeps the objects in several places; see packages volume/move and volume/mirror. Each head names those that have all to which it leads, so
// that the log knows them if nothing else does.
type Copies interface {
	// Begin is called when the log has been read, and before the store is used. named is what the newest head names, and isNew says that there has never been one.
	// renamed is called when the next head has to name others, and sweep when a place may have objects that nothing needs.
	Begin(ctx context.Context, named []format.ID, isNew bool, renamed, sweep func()) error
	// ToName returns the places that have all that was stored so far. The next head names them.
	ToName() []format.ID
	// Named says that a head has been committed that names these.
	Named(ids []format.ID)
	// Each returns the copies that may have an object, each as a store of its own. A read waits for one that can't be reached, as long as that may still have
	// the object, and ends with objects.ErrLeft when it is no longer used.
	Each(name string) []objects.Store
	// Suspect says that some copy has given something of an object that was not right.
	Suspect(name string)
	// MustName reports whether the newest head does not name the right ones.
	MustName() bool
}

// beginStore checks that it is the store that the newest head names; nil if there is none.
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

// Lost says that the store has given up blocks of an object, so that [Stats] name it before a guest reads them.
func (v *Volume) Lost(object string, why error) { v.store.noteDamage(object, why) }
