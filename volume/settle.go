package volume

import (
	"context"
	"time"

	"github.com/gravenio/graven/internal/wait"
)

// Settle returns when each earlier request has either taken effect or never will. A write whose
// context has ended may be in the log, and be committed later. A write that is not in the log when
// its context ends has no further effect.
func (v *Volume) Settle(ctx context.Context) error { return v.settleAll(background(ctx)) }

// settle adds the committed changes to the index.
func (v *Volume) settle() {
	v.state.mu.Lock()
	defer v.state.mu.Unlock()
	if v.state.layout.Committed(v.log.Commit()) {
		v.packer.notify()
	}
}

// settleAll returns when all earlier appends are in the index. An append that has failed for lack
// of a quorum keeps its place in the log, and is committed when the replicas return.
func (v *Volume) settleAll(r *request) error {
	for {
		v.order.mu.Lock()
		last := v.order.last
		v.order.mu.Unlock()
		err := v.commit(r, last, nil)
		if err == nil || r.Err() != nil || v.life.ctx.Err() != nil || v.log.Err() != nil {
			return err
		}
		if _, end := last.Span(); v.log.Commit() >= end {
			v.settle()
			return nil
		}
		select {
		case <-time.After(cutEvery):
		case <-r.Done():
		case <-v.life.ctx.Done():
		}
	}
}

// settler indexes the records of failed requests. Such a record may be committed after its caller
// has gone, and must take effect without waiting for the next write.
type settler struct {
	life   lifetime
	settle func(*request) error // see Volume.settleAll
	wakeup wait.Signal
}

func newSettler(life lifetime, settle func(*request) error) settler {
	return settler{life: life, settle: settle, wakeup: wait.NewSignal()}
}

// notify tells the settler that a request has failed. It never blocks.
func (s *settler) notify() { s.wakeup.Notify() }

func (s *settler) run() {
	for {
		select {
		case <-s.wakeup:
			_ = s.settle(background(s.life.ctx)) // it fails only when the volume ends
		case <-s.life.ctx.Done():
			return
		}
	}
}
