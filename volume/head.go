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
			if !v.hasHeadRoom() {
				continue
			}
			v.mu.Lock()
			next := v.layout.RestMerge()
			v.mu.Unlock()
			v.merge(next, restTurn)
			continue
		case <-v.ctx.Done():
			return
		}
		rest.Reset(restAfter)
		for {
			more, err := v.commitHead()
			if err != nil {
				v.fail(err)
				return
			}
			if !more {
				break
			}
		}
	}
}

// fail ends the volume: its log takes no records any more.
func (v *Volume) fail(err error) {
	if v.ctx.Err() == nil {
		v.opts.Logger.Warn("the volume's log can't be written any more: the volume ends", "err", err)
	}
	v.cancel()
}

// commitHead makes one head of all that has been stored since the last one. It reports whether there was anything.
func (v *Volume) commitHead() (bool, error) {
	v.mu.Lock()
	h, some := v.layout.NextHead()
	before := v.layout.Head().Checkpoint
	v.mu.Unlock()
	if !some {
		if v.hasHeadRoom() {
			v.startMerge()
		}
		if !v.mustName() {
			return false, nil
		}
	}
	if !v.passHeads(&h) && !some && !v.hasHeadRoom() {
		return false, nil
	}
	return some, v.putHead(h, before)
}

// passHeads lets a head trim all records before it if these are only heads, and reports whether it does. Otherwise the heads of an idle volume, which name
// other copies or another checkpoint, would fill its log.
func (v *Volume) passHeads(h *format.Head) bool {
	v.order.Lock() // the layout knows each change in the log
	defer v.order.Unlock()
	v.mu.Lock()
	defer v.mu.Unlock()
	if !v.layout.IsAllStored() {
		return false
	}
	h.Upto = v.log.Tail()
	return true
}

// putHead commits a head, and frees what the log has below it. before is the checkpoint of the last head.
func (v *Volume) putHead(h format.Head, before format.Number) error {
	if err := v.appendHead(v.ctx, &h); err != nil {
		return err
	}
	freed := h.Upto - v.log.TrimLSN()
	v.mu.Lock()
	segments, dropped, checkpoint := v.layout.HeadCommitted(h), v.layout.Dropped(), v.checkpoint
	if h.Checkpoint != before {
		v.checkpoint = nil
		v.size.Store(h.Size)
		v.finding(func() { v.committed(h.Checkpoint, checkpoint, dropped) })
	}
	v.mu.Unlock()
	if err := v.log.Trim(h.Upto); err != nil {
		return err
	}
	if v.rest.notes(freed); v.limits.log < v.opts.Ring {
		v.release()
	}
	if segments > 0 {
		v.mu.Lock()
		more := v.layout.Waiting() > 0
		v.mu.Unlock()
		v.pace.freed(freed, more)
	}
	v.signalFreed()
	v.startMerge()
	return nil
}

// appendHead commits a head.
func (v *Volume) appendHead(ctx context.Context, h *format.Head) (err error) {
	if v.copies != nil {
		h.Stores = v.copies.ToName()
		defer func() {
			if err == nil {
				v.copies.Named(h.Stores)
			}
		}()
	}
	v.order.Lock()
	t, err := v.log.Submit(ctx, logformat.Record{Payload: h.Encode(), Meta: format.Change{Op: format.OpHead}.Encode()})
	v.order.Unlock()
	if err != nil {
		return err
	}
	return t.Wait(ctx)
}
