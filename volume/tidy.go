package volume

import (
	"context"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/volume/internal/layout"
)

// StoreSnapshots returns when each snapshot has its checkpoint. Until then, a snapshot exists only
// in the log.
func (v *Volume) StoreSnapshots(ctx context.Context) error {
	defer v.checkpoints.expedite(layout.AnySnapshot)()
	return v.state.await(ctx, func() bool {
		_, taken := v.state.layout.Changes()
		return taken == 0
	})
}

// Tidy runs garbage collection and deletions now, until they are done or ctx ends. An open volume
// otherwise runs them in the background. record must register the newest checkpoint, and call
// [Volume.Reported]. Nothing may be written meanwhile.
func (v *Volume) Tidy(ctx context.Context, record func(context.Context) error) error {
	if err := v.packRegistering(ctx, record); err != nil {
		return err
	}
	for done := false; !done; {
		v.state.mu.Lock()
		at, merging := v.state.layout.Head().Checkpoint, v.state.layout.Merging()
		v.state.mu.Unlock()
		if err := record(ctx); err != nil {
			return err
		}
		// Merged objects would take the room that is about to be freed. A later checkpoint is not registered yet.
		if v.checkpoints.noteFill() && !merging {
			if err := v.deleter.awaitIdle(ctx); err != nil {
				return err
			}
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
		v.checkpoints.start(next, collectTimeWithin(ctx))
	}
	return v.deleter.awaitIdle(ctx)
}

// packRegistering is pack for a store that may be full. It keeps registering checkpoints, because
// the objects that they drop make room for the last segments.
func (v *Volume) packRegistering(ctx context.Context, record func(context.Context) error) error {
	recording, stop := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() {
		for v.state.await(recording, func() bool { return v.store.health.fullSince(time.Time{}) && v.deleter.hasPending() }) == nil && record(recording) == nil {
			if wait.Sleep(recording, fullRetry) != nil {
				return
			}
		}
	})
	defer wg.Wait()
	defer stop()
	return v.pack(ctx)
}

// collectTimeWithin returns a collection time that lets a checkpoint finish before ctx ends. An
// unfinished checkpoint frees nothing.
func collectTimeWithin(ctx context.Context) time.Duration {
	end, ok := ctx.Deadline()
	if !ok {
		return idleCollectTime
	}
	return min(idleCollectTime, max(time.Millisecond, time.Until(end)/2))
}
