package volume

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/gravenio/graven/internal/epochs"
	logformat "github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/layout"
)

// # Handover to another log
//
// A log's capacity, its number of replicas and its ack quorum never change. To change them, a volume moves to a
// successor. Once the store has every write, the newest head is all that the successor needs.
//
//  1. Writes pause, and the volume stores what only the log has.
//  2. The volume ends, and commits a last record in the old log, which announces the handover.
//  3. It commits its newest head in the successor.
//  4. The caller has the control plane put the successor in the old log's place.
//
// Both logs describe the same disk from step 3 on, so the next open may get either. The announcement matters only if a
// restored etcd has forgotten step 4. The old log's head is outdated then, and a gateway that believed it would delete
// all later objects as orphans.
//
// Checkpoints and changes of snapshots are ordered by their LSNs. So the successor begins after the old log's end.

// maxHandoverPause is how long writes wait for the store before a handover is given up.
const maxHandoverPause = 20 * time.Second

var errSlowStore = fmt.Errorf("volume: its store did not take the newest writes within %s", maxHandoverPause)

// HandOver ends the volume, and makes an empty log that begins after the present log's end describe the same disk.
// After an error, only the present log does, and [Volume.Err] says whether the volume has ended.
func (v *Volume) HandOver(ctx context.Context, successor Log) error {
	early, cancel := context.WithTimeout(ctx, maxPause) // under a busy guest, a flush may never end
	defer cancel()
	_ = v.packer.flush(early) // it only shortens the pause
	if err := v.drain(ctx); err != nil {
		return err
	}

	// The volume's end may end ctx.
	ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), maxHandoverPause)
	defer cancel()
	v.life.cancel()
	if err := v.Close(ctx); err != nil {
		return err
	}
	if err := commitRecord(ctx, v.log, format.OpHandover, nil); err != nil {
		return err
	}

	head, changes, err := v.readLog()
	switch {
	case err != nil:
		return err
	case !covers(head, changes):
		return errors.New("volume: its log has changes that the store lacks")
	case successor.Tail() != successor.TrimLSN() || successor.Tail() < v.log.Tail():
		return fmt.Errorf("volume: its next log must be empty, and begin at LSN %d or later", v.log.Tail())
	}
	head.Upto = successor.Tail()
	return commitRecord(ctx, successor, format.OpHead, head.Encode())
}

// drain returns nil when the store has all changes, and the log takes no more.
func (v *Volume) drain(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, maxHandoverPause, errSlowStore)
	defer cancel()
	o, givenUp := &v.order, make(chan struct{})
	o.mu.Lock()
	o.draining = givenUp
	o.mu.Unlock()

	var err error
	for err == nil {
		if v.endAppendsIfStored() {
			return nil
		}
		if err = v.settleAll(background(ctx)); err == nil { // a snapshot may come meanwhile
			err = errors.Join(v.packer.flush(ctx), context.Cause(ctx))
		}
	}

	o.mu.Lock()
	defer o.mu.Unlock()
	o.draining = nil
	close(givenUp)
	return err
}

func (v *Volume) endAppendsIfStored() bool {
	v.order.mu.Lock()
	defer v.order.mu.Unlock()
	v.state.mu.Lock()
	defer v.state.mu.Unlock()
	v.order.ended = v.state.layout.IsAllStored()
	return v.order.ended
}

// covers reports whether the objects of a head have all these changes.
func covers(head *format.Head, changes []layout.Change) bool {
	return !slices.ContainsFunc(changes, func(c layout.Change) bool { return c.End > head.Upto })
}

func commitRecord(ctx context.Context, log Log, op format.Op, payload []byte) error {
	t, err := log.Submit(ctx, logformat.Record{Payload: payload, Meta: format.Change{Op: op}.Encode()})
	if err != nil {
		return err
	}
	return t.Wait(ctx)
}

// checkHandover returns an error if the log that was read may have a successor.
func (v *Volume) checkHandover() error {
	if v.announced == 0 || epochs.MayContinue(v.announced, v.opts.Term.Epoch) {
		return nil
	}
	return fmt.Errorf("%w: it was being replaced by another log, and etcd was restored to an earlier state; "+
		"first stop the volume's gateway if it still runs", ErrLogBehind)
}

// withdrawHandover removes the announcement of a handover that has failed.
func (v *Volume) withdrawHandover(ctx context.Context, head *format.Head, changes []layout.Change) error {
	if v.announced == 0 {
		return nil
	}
	if covers(head, changes) {
		head.Upto = v.log.Tail()
	}
	if err := commitRecord(ctx, v.log, format.OpHead, head.Encode()); err != nil {
		return err
	}
	return v.log.Trim(head.Upto)
}
