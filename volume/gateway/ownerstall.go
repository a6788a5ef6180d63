package gateway

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/volume/internal/lookup"
	"github.com/gravenio/graven/volume/objects"
)

const (
	// ownerOutage is how long the store of an open volume may fail before a job's owner gives the job back.
	ownerOutage = time.Minute
	storePoll   = time.Second
)

// isForJob reports whether a job's owner opens the volume, and must not wait for long.
func (g *Gateway) isForJob() bool {
	return g.Owner != nil && g.o.Mode != serve && g.o.Recovery == nil && g.o.Adopt == nil
}

// awaitStore returns ErrStalled unless the store answers soon. An open may succeed without the store,
// and a job can be cancelled only until it has changed the volume.
func (g *Gateway) awaitStore(ctx context.Context) error {
	for begun := time.Now(); ; {
		err := g.probeStore(ctx, ownerPatience)
		if err == nil {
			return nil
		}
		if time.Since(begun) >= ownerPatience || wait.Sleep(ctx, storePoll) != nil {
			return g.storeStalled(err)
		}
	}
}

// watchStore calls the owner's GiveUp when the store has failed for too long, until ctx ends.
func (g *Gateway) watchStore(ctx context.Context) {
	for seen := (outage{since: time.Now()}); wait.Sleep(ctx, storePoll) == nil; {
		if err := g.storeOutage(); seen.isTooLong(err, time.Now()) {
			g.Owner.GiveUp(g.storeStalled(err))
		}
	}
}

// outage measures for how long a store has failed.
type outage struct {
	since  time.Time
	absent string // the error about a missing object, or ""
}

// isTooLong takes the store's present error. The volume looks for each missing object for a minute, and then fails the
// read. An owner that gave up first would never get further, and neither would the next one.
func (o *outage) isTooLong(err error, now time.Time) bool {
	limit, absent := ownerOutage, ""
	if lookup.IsLost(err, lookup.Absent) {
		limit, absent = 2*ownerOutage, err.Error()
	}
	if err == nil || absent != o.absent {
		o.since, o.absent = now, absent
	}
	return now.Sub(o.since) > limit
}

// storeOutage returns why the store of the open volume fails, unless the store is only full.
func (g *Gateway) storeOutage() error {
	if err := g.Volume.Stats().StoreError; !errors.Is(err, objects.ErrFull) {
		return err
	}
	return nil
}

func (g *Gateway) storeStalled(why error) error {
	return fault.Mark(fmt.Errorf("the store of volume %s is unavailable: %s", g.Record.Name, why.Error()), ErrStalled)
}
