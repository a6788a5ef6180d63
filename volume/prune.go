package volume

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/needs"
	"github.com/gravenio/graven/volume/objects"
)

// pruneTime limits the search of snapshots' maps for objects that clones need. After a timeout, all
// objects up to the newest held snapshot count as needed.
const pruneTime = time.Minute

// pruneReads is how many objects of these maps are read at a time.
const pruneReads = 8

// Retired is a volume that was deleted before its clones. No gateway can open it any more.
type Retired struct {
	Volume     format.ID
	Checkpoint string      // names the last registered checkpoint
	Clones     []format.ID // the remaining clones
	Gone       format.ID   // the clone that is being deleted; zero if it is the volume itself
}

// Prune removes the objects that none of the clones needs. removed is called after each removal,
// from any goroutine.
func (r *Retired) Prune(ctx context.Context, store objects.Store, removed func()) error {
	at, ok := format.ParseNumber(r.Checkpoint)
	if !ok {
		return fmt.Errorf("volume: the checkpoint %.100q has no name", r.Checkpoint)
	}
	rd, err := newOfflineReader(Options{ID: r.Volume, Store: store})
	if err != nil {
		return err
	}
	defer rd.close()
	top, _, err := rd.store.readCheckpointOrCopy(ctx, r.Volume, at, 0)
	if err != nil {
		return err
	}
	held := needs.HeldFor(r.Volume, at, top, r.Clones)
	if len(held.Unheld) > 0 || len(held.Snapshots) == 0 {
		return fmt.Errorf("%w: %v", ErrNotHeld, held.Unheld)
	}
	if r.Gone != (format.ID{}) {
		before := needs.HeldFor(r.Volume, at, top, append([]format.ID{r.Gone}, r.Clones...))
		if len(before.Unheld) == 0 && len(before.Snapshots) == len(held.Snapshots) {
			return nil // other clones hold the same snapshot
		}
	}
	look, cancel := context.WithTimeout(ctx, pruneTime)
	defer cancel()
	found, err := held.Exactly(look, rd.store.readIntact, pruneReads)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if err != nil || len(found.Unusable) > 0 {
		found = held.AtMost()
	}
	return r.remove(ctx, store, found.Set(), removed)
}

// remove removes the volume's objects that are not needed.
func (r *Retired) remove(ctx context.Context, store objects.Store, needed *needs.Set, removed func()) error {
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(deletes)
	err := store.List(ctx, r.Volume.String()+"/", func(name string, _ int64) error {
		if n, ok := format.ParseName(name); !ok || needed.Keeps(n) {
			return nil
		}
		g.Go(func() error {
			err := objects.Remove(gctx, store, name)
			if err == nil || errors.As(err, new(*objects.KeptError)) {
				removed()
				return nil
			}
			return err
		})
		return gctx.Err()
	})
	if failed := g.Wait(); failed != nil {
		return failed
	}
	return err
}
