package volume

import (
	"fmt"
	"time"

	"github.com/gravenio/graven/volume/objects"
)

// To free space takes some: for the pages and the table of a checkpoint, and for what is merged. So segments, which would take the last
// room of a store, leave a reserve, and merged objects leave half of it.
const (
	reserve     = 48 << 20        // bytes, and up to a quarter of the store
	smallObject = 64 << 10        // is stored in any case: a segment of trims leads to free space
	urgentEvery = 2 * time.Second // the least time between checkpoints that are made to free space
)

// room is what an object has to leave in the store: some halves of the reserve, and bytes that are needed before it.
type room struct{ halves, more int }

// keepRoom returns an ErrFull if an object of n bytes would leave less.
func (v *Volume) keepRoom(n int, leave room) error {
	store, ok := v.store.(objects.Roomy)
	if !ok || leave == (room{}) || n < smallObject {
		return nil
	}
	left, size, err := store.Room()
	if err != nil || left == 0 { // some file systems don't know: the store says itself when it is full
		return nil
	}
	if keep := min(reserve, size/4) / 2 * uint64(leave.halves); left < uint64(n+leave.more)+keep {
		return fmt.Errorf("%w: no space left but a reserve, which is needed to free space", objects.ErrFull)
	}
	return nil
}

// hasHeadRoom reports whether the log has room for the heads of checkpoints that nothing else needs. Without the rest of the reserve, the log
// could never be trimmed again.
func (v *Volume) hasHeadRoom() bool { return v.log.Free() > headReserve/2 }

// mergeForRoom begins a checkpoint if that may free space.
func (v *Volume) mergeForRoom() {
	if !v.hasHeadRoom() {
		return
	}
	now := int64(time.Since(v.opened))
	if last := v.urgent.Load(); last > 0 && now-last < int64(urgentEvery) || !v.urgent.CompareAndSwap(v.urgent.Load(), now) {
		return
	}
	v.mu.Lock()
	next := v.layout.FullMerge()
	v.mu.Unlock()
	if next == nil {
		v.urgent.Store(0)
	}
	v.merge(next, restTurn)
}
