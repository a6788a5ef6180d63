package volume

import (
	"context"
	"time"

	"github.com/gravenio/graven/internal/wait"
	logformat "github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/volume/format"
)

const (
	// idleAfter is the time without new segments after which a volume counts as idle.
	idleAfter = 10 * time.Second
	// tightAfter is the pause between the short collections of an idle volume in a tight store.
	tightAfter = time.Second
)

// headWriter commits heads: the log records that say which objects are valid. After each head, it
// trims the log and starts the next checkpoint if that is due.
type headWriter struct {
	life        lifetime
	log         Log
	copies      Copies // nil unless the store keeps several copies
	order       *appendOrder
	state       *state
	throttle    *throttle
	checkpoints *checkpointer
	onTrimmed   func(bytes uint64)

	wakeup wait.Signal
}

func newHeadWriter(life lifetime, o *Options, order *appendOrder, st *state, p *throttle, c *checkpointer, onTrimmed func(bytes uint64)) headWriter {
	copies, _ := o.Store.(Copies)
	return headWriter{
		life: life, log: o.Log, copies: copies, order: order, state: st, throttle: p, checkpoints: c, onTrimmed: onTrimmed,
		wakeup: wait.NewSignal(),
	}
}

// notify tells the head writer that a head or a checkpoint may be due. It never blocks.
func (hw *headWriter) notify() { hw.wakeup.Notify() }

// run commits all heads of this writer in order, so that no head names an older checkpoint or
// segment than its predecessor. When the volume becomes idle, run starts garbage collection.
func (hw *headWriter) run() {
	idle, written := time.NewTimer(idleAfter), time.Now()
	defer idle.Stop()
	for {
		select {
		case <-hw.wakeup:
		case <-idle.C:
			if again := hw.checkpoints.startForGarbage(); again > 0 {
				idle.Reset(again)
			}
			continue
		case <-hw.life.ctx.Done():
			return
		}

		before, _ := hw.newestSegment()
		for more := true; more; {
			var err error
			if more, err = hw.commitNext(); err != nil {
				hw.life.fail(err)
				return
			}
		}

		after, tight := hw.newestSegment()
		if after != before || !tight {
			written = time.Now()
		}
		idle.Reset(max(tightAfter, idleAfter-time.Since(written)))
	}
}

// newestSegment returns the last segment of the newest head, and whether the store is tight.
func (hw *headWriter) newestSegment() (number uint64, tight bool) {
	hw.state.mu.Lock()
	defer hw.state.mu.Unlock()
	return hw.state.layout.Head().LastSegment, hw.state.layout.IsTight()
}

// commitNext commits one head for everything that was stored since the last head. It reports
// whether anything was stored.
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

// trimIdleHeads makes a head trim all earlier records if they are only heads, and reports whether
// it did. Otherwise the heads of an idle volume, which name new copies or checkpoints, would fill
// the log.
func (hw *headWriter) trimIdleHeads(h *format.Head) bool {
	hw.order.mu.Lock() // so the layout knows every change in the log
	defer hw.order.mu.Unlock()
	hw.state.mu.Lock()
	defer hw.state.mu.Unlock()
	if !hw.state.layout.IsAllStored() {
		return false
	}
	h.Upto = hw.log.Tail()
	return true
}

// commit appends a head, publishes it to readers, and trims the log. before is the checkpoint that
// the previous head named.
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
	freed += hw.state.stages.cover(h.Upto) // else the throttle would take a stream of staged writes for a stalled store
	if segments > 0 {
		hw.state.mu.Lock()
		more := hw.state.layout.Waiting() > 0
		hw.state.mu.Unlock()
		hw.throttle.freed(freed, more)
	}
	hw.state.broadcast()
	hw.checkpoints.startIfDue()
	return nil
}

// append appends a head to the log, and returns when the head is committed.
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
