package volume

import (
	"context"
	"time"

	logformat "github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/volume/format"
)

// restAfter is how long nothing new was stored when the guest rests.
const restAfter = 10 * time.Second

// heads commits all heads of this writer, in their order, so that none names an older checkpoint or segment than the
// one before. While the guest rests, it has space freed.
func (v *Volume) heads() {
	rest := time.NewTimer(restAfter)
	defer rest.Stop()
	for {
		select {
		case <-v.wakeHead:
		case <-rest.C:
			v.checkpoints.startForGarbage()
			continue
		case <-v.life.ctx.Done():
			return
		}
		rest.Reset(restAfter)
		for {
			more, err := v.commitHead()
			if err != nil {
				v.life.fail(err)
				return
			}
			if !more {
				break
			}
		}
	}
}

// commitHead makes one head of all that has been stored since the last one. It reports whether there was anything.
func (v *Volume) commitHead() (bool, error) {
	v.state.mu.Lock()
	h, some := v.state.layout.NextHead()
	before := v.state.layout.Head().Checkpoint
	v.state.mu.Unlock()
	if !some {
		if hasHeadRoom(v.log) {
			v.checkpoints.startIfDue()
		}
		if !v.mustName() {
			return false, nil
		}
	}
	if !v.passHeads(&h) && !some && !hasHeadRoom(v.log) {
		return false, nil
	}
	return some, v.putHead(h, before)
}

// passHeads lets a head trim all records before it if these are only heads, and reports whether it does. Otherwise the heads of an idle volume, which name
// other copies or another checkpoint, would fill its log.
func (v *Volume) passHeads(h *format.Head) bool {
	v.order.mu.Lock() // the layout knows each change in the log
	defer v.order.mu.Unlock()
	v.state.mu.Lock()
	defer v.state.mu.Unlock()
	if !v.state.layout.IsAllStored() {
		return false
	}
	h.Upto = v.log.Tail()
	return true
}

// putHead commits a head, and frees what the log has below it. before is the checkpoint of the last head.
func (v *Volume) putHead(h format.Head, before format.Number) error {
	if err := v.appendHead(v.life.ctx, &h); err != nil {
		return err
	}
	freed := h.Upto - v.log.TrimLSN()
	v.state.mu.Lock()
	segments, dropped := v.state.layout.HeadCommitted(h), v.state.layout.Dropped()
	if h.Checkpoint != before {
		v.state.size.Store(h.Size)
		v.checkpoints.committed(h.Checkpoint, dropped)
	}
	v.state.mu.Unlock()
	if err := v.log.Trim(h.Upto); err != nil {
		return err
	}
	v.reclaim.logTrimmed(freed)
	if segments > 0 {
		v.state.mu.Lock()
		more := v.state.layout.Waiting() > 0
		v.state.mu.Unlock()
		v.pace.freed(freed, more)
	}
	v.state.broadcast()
	v.checkpoints.startIfDue()
	return nil
}

// appendHead commits a head.
func (v *Volume) appendHead(ctx context.Context, h *format.Head) (err error) {
	if v.store.copies != nil {
		h.Stores = v.store.copies.ToName()
		defer func() {
			if err == nil {
				v.store.copies.Named(h.Stores)
			}
		}()
	}
	v.order.mu.Lock()
	t, err := v.log.Submit(ctx, logformat.Record{Payload: h.Encode(), Meta: format.Change{Op: format.OpHead}.Encode()})
	v.order.mu.Unlock()
	if err != nil {
		return err
	}
	return t.Wait(ctx)
}
