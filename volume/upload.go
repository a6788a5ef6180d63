package volume

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/reserve"
	"github.com/gravenio/graven/volume/objects"
)

// uploader names and stores new objects. It keeps the store's reserve free, and counts the space
// that the volume uses.
type uploader struct {
	life     lifetime
	id       format.ID
	term     format.Term
	store    *storeClient
	onFull   func()             // called when the store has refused an object for lack of space
	onStored func(bytes uint64) // called after each stored object

	buffers     objectBuffers
	storedBytes atomic.Int64 // the size of all of the volume's objects
	noRoom      atomic.Bool  // the store was full for the last object of a checkpoint
}

func (u *uploader) name(kind format.Kind, number uint64) format.Name {
	return format.Name{Volume: u.id, Kind: kind, Number: format.Number{Number: number, Term: u.term}}
}

// putObject stores an object of a checkpoint, and retries without a limit.
func (u *uploader) putObject(ctx context.Context, name format.Name, b []byte) error {
	return u.store.retry(ctx, "write to the store", func(ctx context.Context) (bool, error) {
		err := u.tryPut(ctx, name, b, room{})
		u.noRoom.Store(errors.Is(err, objects.ErrFull))
		return false, err
	})
}

// putCopy stores one copy of a checkpoint. It gives up in a full store, so that the deletions which
// follow can free space.
func (u *uploader) putCopy(kind format.Kind, checkpoint format.Number, object []byte) {
	name := format.Name{Volume: u.id, Kind: kind, Number: checkpoint}
	err := u.store.retry(u.life.ctx, "write to the store", func(ctx context.Context) (bool, error) {
		err := u.tryPut(ctx, name, object, room{})
		return errors.Is(err, objects.ErrFull), err
	})
	if err != nil && u.life.ctx.Err() == nil {
		u.store.logger.Warn("there is no second copy of the checkpoint: the store is full", "checkpoint", checkpoint, "err", err)
	}
}

// tryPut makes one attempt to store an object, unless that would leave too little free space.
func (u *uploader) tryPut(ctx context.Context, name format.Name, b []byte, leave room) error {
	return u.tryStore(ctx, len(b), leave, func(ctx context.Context) error { return u.store.backend.Put(ctx, name.String(), b) })
}

// tryStore is tryPut for an object of n bytes, which put stores.
func (u *uploader) tryStore(ctx context.Context, n int, leave room, put func(context.Context) error) error {
	begun := time.Now()
	err := u.keepRoom(n, leave)
	if errors.Is(err, errOlderFirst) { // this says nothing about the store's health
		return err
	}
	if err == nil {
		err = put(reserve.As(reserve.Leaving(ctx, leave.halves), leave.class))
	}
	if u.store.health.note(err, begun) {
		u.onFull()
	}
	if err == nil {
		u.storedBytes.Add(int64(n))
		u.onStored(uint64(n))
	}
	return err
}

// deleted accounts for an object that was deleted.
func (u *uploader) deleted(bytes int64) { u.storedBytes.Add(-bytes) }

// room is the free space that an object must leave in the store: halves of the reserve, and more
// bytes for older objects. The objects of a job also leave the guests' room.
type room struct {
	halves, more int
	class        reserve.Class
}

var errOlderFirst = errors.New("the store is nearly full, and older segments get its room first")

// keepRoom returns an ErrFull if an object of n bytes would leave too little space. A store that
// can move to other disks guards its own reserve, unless older objects are waiting.
func (u *uploader) keepRoom(n int, leave room) error {
	store, ok := u.store.backend.(objects.Roomy)
	itself := reserve.IsKeptBy(u.store.backend)
	if !ok || leave == (room{}) || n < reserve.Small || itself && leave.more == 0 {
		return nil
	}
	left, size, err := store.Room()
	switch {
	case err != nil, left == 0: // some file systems report no free space; the PUT will tell
		return nil
	case left >= uint64(n+leave.more)+reserve.Bytes(size, leave.halves):
		return nil
	case itself:
		return errOlderFirst
	}
	return reserve.ErrReached
}
