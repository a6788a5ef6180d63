package volume

import (
	"context"
	"sync"
	"time"

	"github.com/gravenio/graven/volume/layout"
)

// StoreSnapshots returns when each snapshot has its checkpoint. Until then only the log knows of it.
func (v *Volume) StoreSnapshots(ctx context.Context) error {
	defer v.checkpoints.expedite(layout.AnySnapshot)()
	return v.state.await(ctx, func() bool {
		_, taken := v.state.layout.Changes()
		return taken == 0
	})
}

// Tidy frees now what a volume frees in time while it stays open, until that is done or ctx ends. record puts the newest checkpoint on record, and
// calls [Volume.Reported]. Nothing may be written meanwhile.
func (v *Volume) Tidy(ctx context.Context, record func(context.Context) error) error {
	if err := v.packRecording(ctx, record); err != nil {
		return err
	}
	for done := false; !done; {
		v.state.mu.Lock()
		at := v.state.layout.Head().Checkpoint
		v.state.mu.Unlock()
		if err := record(ctx); err != nil {
			return err
		}
		var next *layout.Merge
		err := v.state.await(ctx, func() bool {
			switch {
			case v.state.layout.Head().Checkpoint != at:
				return true
			case v.state.layout.Merging():
				return false
			case hasHeadRoom(v.log):
				if next = v.state.layout.NextMerge(); next == nil {
					next = v.state.layout.RestMerge()
				}
			}
			done = next == nil
			return true
		})
		if err != nil {
			return err
		}
		v.checkpoints.start(next, turnWithin(ctx))
	}
	return v.deleter.awaitIdle(ctx)
}

// packRecording is pack for a store that may be full: the room for the last segments comes from what newer checkpoints free, once they are registered.
func (v *Volume) packRecording(ctx context.Context, record func(context.Context) error) error {
	recording, stop := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() {
		for v.state.await(recording, func() bool { return v.store.health.fullSince(time.Time{}) && v.deleter.hasPending() }) == nil && record(recording) == nil {
			select {
			case <-time.After(fullRetry):
			case <-recording.Done():
				return
			}
		}
	})
	defer wg.Wait()
	defer stop()
	return v.pack(ctx)
}

// turnWithin returns for how long a checkpoint may move blocks, if it is to be complete before ctx ends: else it frees nothing.
func turnWithin(ctx context.Context) time.Duration {
	end, ok := ctx.Deadline()
	if !ok {
		return restTurn
	}
	return min(restTurn, max(time.Millisecond, time.Until(end)/2))
}
