package volume

import (
	"context"
	"errors"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/layout"
	"github.com/gravenio/graven/volume/objects"
)

// A disk can't be opened without its checkpoint, and what an older one needs is deleted. So each has a second copy, which is stored when a
// head names the checkpoint: a copy that is there was committed.

// checkpointKinds are those of the two copies; read-only.
var checkpointKinds = [...]format.Kind{format.KindCheckpoint, format.KindCopy}

// committed finishes a checkpoint that a committed head names. In the background, it stores the
// second copy, and then hands the dropped objects to the deleter. The caller holds state.mu.
func (c *checkpointer) committed(checkpoint format.Number, dropped []layout.Dropped) {
	object := c.uncommitted
	c.uncommitted = nil
	c.deleter.produce(func() {
		c.upload.putCopy(format.KindCopy, checkpoint, object)
		c.deleter.enqueue(checkpoint, dropped)
	})
}

// putCopy stores a copy of a checkpoint. In a full store there is none: what frees space comes first.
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

// loadTop reads the checkpoint that a head names, or its second copy.
func (v *Volume) loadTop(ctx context.Context, head *format.Head) (*format.Checkpoint, error) {
	if head.Checkpoint.Number == 0 {
		return layout.EmptyTop(head.Size), nil
	}
	top, first, err := v.store.readCheckpointOrCopy(ctx, v.opts.ID, head.Checkpoint, head.Size)
	if first != nil && err == nil {
		v.opts.Logger.Warn("the checkpoint is damaged or missing, and its second copy is used", "err", first)
		v.sweeper.checkpointDamaged = true
	}
	return top, err
}

// readCheckpointOrCopy reads a checkpoint, or its second copy if the first is damaged or missing, which first says then.
func (s *storeClient) readCheckpointOrCopy(ctx context.Context, volume format.ID, number format.Number, size uint64) (top *format.Checkpoint, first, err error) {
	top, _, err = s.readCheckpoint(ctx, format.Name{Volume: volume, Kind: format.KindCheckpoint, Number: number}, size)
	if errors.Is(err, ErrDamaged) {
		first = err
		if second, _, cerr := s.readCheckpoint(ctx, format.Name{Volume: volume, Kind: format.KindCopy, Number: number}, size); cerr == nil {
			return second, first, nil
		}
	}
	return top, first, err
}

// readCheckpoint reads a copy of a checkpoint of a disk with this size; 0 for any.
func (s *storeClient) readCheckpoint(ctx context.Context, name format.Name, size uint64) (top *format.Checkpoint, object []byte, err error) {
	err = s.tail(ctx, name, 1<<40, func(b []byte) (err error) {
		object, name.Kind = b, format.KindCheckpoint
		if top, err = format.DecodeCheckpoint(b, name); err == nil && size > 0 && top.Size != size {
			err = errWrongSize(top.Size, size)
		}
		return err
	})
	return top, object, err
}

// repairCheckpoint stores a copy of a checkpoint again that is damaged or missing.
func (sw *sweeper) repairCheckpoint(checkpoint format.Number) {
	if checkpoint.Number == 0 {
		return
	}
	var whole []byte
	var lost []format.Kind
	for _, kind := range checkpointKinds {
		_, object, err := sw.store.readCheckpoint(sw.life.ctx, format.Name{Volume: sw.id, Kind: kind, Number: checkpoint}, 0)
		switch {
		case err == nil:
			whole = object
		case errors.Is(err, ErrDamaged) && !errors.Is(err, objects.ErrRefused):
			lost = append(lost, kind)
		}
	}
	for _, kind := range lost {
		sw.state.mu.Lock()
		needs := sw.state.layout.Named()
		sw.state.mu.Unlock()
		if whole != nil && needs(format.Name{Volume: sw.id, Kind: kind, Number: checkpoint}) {
			sw.upload.putCopy(kind, checkpoint, whole)
		}
	}
}
