package gateway

import (
	"bytes"
	"context"
	"time"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/description"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

const (
	describeEvery = 2 * time.Second  // how often a gateway looks whether size or store have changed
	describeAgain = 30 * time.Second // after a failure
)

// PutDescription stores a description, unless the store has it.
func PutDescription(ctx context.Context, store objects.Store, d *description.Description) error {
	name, text := description.Object(d.VolumeID), d.Encode()
	if old, err := store.Tail(ctx, name, description.MaxBytes); err == nil && bytes.Equal(old, text) {
		return nil
	}
	return store.Put(ctx, name, text)
}

// Describe updates the description after a command has changed the volume's record. A volume that no gateway has reported gets none: it may have no head yet.
func (c *Cluster) Describe(ctx context.Context, v *openapi.Volume) {
	if v.Report == nil || v.Stores[0].URL == apicall.ClusterStore || v.State == openapi.VolumeDeleting {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, hangTime)
	defer cancel()
	err := within(hangTime, func() error {
		store, err := OpenStoreAt(ctx, v, &v.Stores[0])
		if err != nil {
			return err
		}
		defer func() { _ = store.Close() }() // what was stored is durable
		return PutDescription(ctx, store, description.Of(v))
	})
	if err != nil {
		c.Feedback.Notef("the volume's next gateway updates its description in the store, which this host can't write: %v", err)
	}
}

// described has the parts of a description that change while a gateway runs.
type described struct {
	size  uint64
	store format.ID
}

// keepDescribed keeps the description of the open volume up to date until stop.
func (g *Gateway) keepDescribed(ctx context.Context) (stop func()) {
	var last described
	update := func() error {
		place := g.store.Current()
		now := described{g.Volume.Size(), place.ID}
		if now == last || place.Kept {
			return nil
		}
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), hangTime)
		defer cancel()
		v, err := g.Find(ctx, g.Record.VolumeID)
		if err != nil || len(v.Stores) > 1 || v.Stores[0].StoreID != place.ID.String() || v.State == openapi.VolumeDeleting {
			return err
		}
		v.SizeBytes = int64(now.size)
		if err = PutDescription(ctx, place.Store, description.Of(&v)); err == nil {
			last = now
		}
		return err
	}
	end := wait.Background(context.WithoutCancel(ctx), func(ctx context.Context) {
		for pause := time.Duration(0); ; {
			stopped := wait.Sleep(ctx, pause) != nil
			if stopped && pause == describeAgain {
				return
			}
			pause = describeEvery
			if err := update(); err != nil {
				g.Logger.Info("the volume's description in its store is not up to date; retrying", "err", err)
				pause = describeAgain
			}
			if stopped {
				return
			}
		}
	})
	return func() { _ = within(describeEvery, func() error { end(); return nil }) } // else the next gateway stores the description
}
