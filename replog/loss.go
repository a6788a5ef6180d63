package replog

import (
	"context"
	"fmt"
	"sync"

	"github.com/gravenio/graven/replog/core"
)

// offerLoss calls Options.AcceptLoss once every replica has been tried and the log can be
// opened only with a loss. It calls it again if the loss has become a different one, but not
// after a refusal.
func (w *Writer) offerLoss(ctx context.Context) {
	for {
		w.mu.Lock()
		phase := w.core.Phase()
		loss, ok := w.core.Loss()
		changed := w.changed
		w.mu.Unlock()
		if phase > core.Loading {
			return
		}
		if ok && loss.Tried {
			if !w.callAcceptLoss(ctx, loss) {
				return
			}
			w.event(func(c *core.Core) { c.AcceptLoss(loss) })
			w.renewNow.Notify() // the renewal also has lost replicas replaced
			continue
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// callAcceptLoss calls Options.AcceptLoss. It ends the call's context if the log opens without a
// loss meanwhile.
func (w *Writer) callAcceptLoss(ctx context.Context, l core.Loss) bool {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel()
	watching.Go(func() {
		for {
			w.mu.Lock()
			opening, changed := w.core.Phase() <= core.Loading, w.changed
			w.mu.Unlock()
			if !opening {
				cancel()
				return
			}
			select {
			case <-changed:
			case <-ctx.Done():
				return
			}
		}
	})
	return w.opts.AcceptLoss(ctx, l)
}

// gaveUp has the control plane record the loss. The writer's lock is held.
func (w *Writer) gaveUp(l *core.Loss) {
	if w.loss != nil {
		return
	}
	w.loss = l
	w.opts.Log.Warn("log goes on with an accepted data loss: acknowledged records may be missing", "log", w.grant.Name, "from", l.Last, "unknown", len(l.Unknown))
	w.running.Go(func() {
		pause := w.opts.pause()
		for {
			call, cancel := context.WithTimeout(w.ended, w.opts.DialTimeout)
			err := w.control.RecordLoss(call, w.Grant(), *l)
			cancel()
			if err == nil {
				w.event((*core.Core).LossRecorded)
				close(w.recorded)
				return
			}
			w.opts.Log.Debug("recording the loss in the control plane failed: retrying", "err", err)
			if sleep(w.ended, pause) != nil {
				return
			}
		}
	})
}

// Loss returns the loss of acknowledged records that was accepted to open the log, or nil.
func (w *Writer) Loss() *core.Loss {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.loss
}

// lossRecorded waits until the control plane has recorded the accepted loss, so that no loss
// goes unnoticed by the log's users.
func (w *Writer) lossRecorded(ctx context.Context) error {
	if w.Loss() == nil {
		return nil
	}
	select {
	case <-w.recorded:
		return nil
	case <-w.ended.Done():
		return w.Err()
	case <-ctx.Done():
		return fmt.Errorf("record the accepted loss in the control plane: %w", context.Cause(ctx))
	}
}
