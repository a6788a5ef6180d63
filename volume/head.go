package volume

import (
	"context"
	"time"

	logformat "github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/volume/format"
)

// restAfter is how long nothing new was stored when the guest rests.
const restAfter = 10 * time.Second

// headWriter commits heads: the log records that say which objects are valid. After each head, it
// trims the log and starts the next checkpoint if that is due.
type headWriter struct {
	life        lifetime
	log         Log
	copies      Copies // nil unless the store keeps several copies
	order       *appendOrder
	state       *state
	pace        *pace
	checkpoints *checkpointer
	onTrimmed   func(bytes uint64)

	wakeup chan struct{} // capacity 1
}

func newHeadWriter(life lifetime, o *Options, order *appendOrder, st *state, p *pace, c *checkpointer, onTrimmed func(bytes uint64)) headWriter {
	copies, _ := o.Store.(Copies)
	return headWriter{
		life: life, log: o.Log, copies: copies, order: order, state: st, pace: p, checkpoints: c, onTrimmed: onTrimmed,
		wakeup: make(chan struct{}, 1),
	}
}

// notify tells the head writer that a head or a checkpoint may be due. It never blocks.
func (hw *headWriter) notify() { wake(hw.wakeup) }

// run commits all heads of this writer, in their order, so that none names an older checkpoint or segment than the
// one before. While the guest rests, it has space freed.
func (hw *headWriter) run() {
	rest := time.NewTimer(restAfter)
	defer rest.Stop()
	for {
		select {
		case <-hw.wakeup:
		case <-rest.C:
			hw.checkpoints.startForGarbage()
			continue
		case <-hw.life.ctx.Done():
			return
		}
		rest.Reset(restAfter)
		for {
			more, err := hw.commitNext()
			if err != nil {
				hw.life.fail(err)
				return
			}
			if !more {
				break
			}
		}
	}
}

// commitNext makes one head of all that has been stored since the last one. It reports whether there was anything.
func (hw *headWriter) commitNext() (bool, error) {
	hw.state.mu.Lock()
	h, some := hw.state.layout.NextHead()
	before := hw.state.layout.Head().Checkpoint
	hw.state.mu.Unlock()
	if !some {
		if hasHeadRoom(hw.log) {
			hw.checkpoints.startIfDue()
		}
		if !hw.mustName() {
			return false, nil
		}
	}
	if !hw.trimIdleHeads(&h) && !some && !hasHeadRoom(hw.log) {
		return false, nil
	}
	return some, hw.commit(h, before)
}

// trimIdleHeads lets a head trim all records before it if these are only heads, and reports whether it does. Otherwise the heads of an idle volume, which name
// other copies or another checkpoint, would fill its log.
func (hw *headWriter) trimIdleHeads(h *format.Head) bool {
	hw.order.mu.Lock() // the layout knows each change in the log
	defer hw.order.mu.Unlock()
	hw.state.mu.Lock()
	defer hw.state.mu.Unlock()
	if !hw.state.layout.IsAllStored() {
		return false
	}
	h.Upto = hw.log.Tail()
	return true
}

// commit commits a head, and frees what the log has below it. before is the checkpoint of the last head.
func (hw *headWriter) commit(h format.Head, before format.Number) error {
	if err := hw.append(hw.life.ctx, &h); err != nil {
		return err
	}
	freed := h.Upto - hw.log.TrimLSN()
	hw.state.mu.Lock()
	segments, dropped := hw.state.layout.HeadCommitted(h), hw.state.layout.Dropped()
	if h.Checkpoint != before {
		hw.state.size.Store(h.Size)
		hw.checkpoints.committed(h.Checkpoint, dropped)
	}
	hw.state.mu.Unlock()
	if err := hw.log.Trim(h.Upto); err != nil {
		return err
	}
	hw.onTrimmed(freed)
	if segments > 0 {
		hw.state.mu.Lock()
		more := hw.state.layout.Waiting() > 0
		hw.state.mu.Unlock()
		hw.pace.freed(freed, more)
	}
	hw.state.broadcast()
	hw.checkpoints.startIfDue()
	return nil
}

// append commits a head.
func (hw *headWriter) append(ctx context.Context, h *format.Head) (err error) {
	if hw.copies != nil {
		h.Stores = hw.copies.ToName()
		defer func() {
			if err == nil {
				hw.copies.Named(h.Stores)
			}
		}()
	}
	hw.order.mu.Lock()
	t, err := hw.log.Submit(ctx, logformat.Record{Payload: h.Encode(), Meta: format.Change{Op: format.OpHead}.Encode()})
	hw.order.mu.Unlock()
	if err != nil {
		return err
	}
	return t.Wait(ctx)
}
