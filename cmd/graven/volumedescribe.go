package main

import (
	"bytes"
	"context"
	"time"

	"github.com/gravenio/graven/internal/description"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// A volume in a folder or a bucket has its description beside its objects, for `volume adopt`. On the daemons' disks, the agents keep it.

const (
	describeEvery = 2 * time.Second  // how often a gateway looks whether size or store have changed
	describeAgain = 30 * time.Second // after a failure
)

// putDescription stores a description, unless the store has it.
func putDescription(ctx context.Context, store objects.Store, d *description.Description) error {
	name, text := description.Object(d.VolumeID), d.Encode()
	if old, err := store.Tail(ctx, name, description.MaxBytes); err == nil && bytes.Equal(old, text) {
		return nil
	}
	return store.Put(ctx, name, text)
}

// describe updates the description after a command has changed the volume's record. A volume that no gateway has reported gets none: it may have no head yet.
func (a *app) describe(ctx context.Context, v *openapi.Volume) {
	if v.Report == nil || v.Stores[0].URL == clusterStore || v.State == openapi.VolumeDeleting {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, hangTime)
	defer cancel()
	err := within(hangTime, func() error {
		store, err := openStoreAt(ctx, v, &v.Stores[0])
		if err != nil {
			return err
		}
		defer func() { _ = store.Close() }() // what was stored is durable
		return putDescription(ctx, store, description.Of(v))
	})
	if err != nil {
		note(a.err, "note: the volume's next gateway updates its description in the store, which this host can't write: %v", err)
	}
}

// describeDeleted marks the objects of a volume that was deleted before its clones.
func (d *deletion) describeDeleted(ctx context.Context) {
	if d.store == nil {
		return
	}
	about := description.Of(d.v)
	about.Deleted = true
	if err := putDescription(ctx, d.store, about); err != nil {
		note(d.err, "note: the store does not say that volume %s was deleted, so `graven volume adopt` would offer it: %v", d.v.Name, err)
	}
}

// described is what a gateway's description depends on that changes while it runs.
type described struct {
	size  uint64
	store format.ID
}

// keepDescribed keeps the description of the open volume up to date until stop.
func (g *gateway) keepDescribed(ctx context.Context) (stop func()) {
	var last described
	update := func() error {
		place := g.store.Current()
		now := described{g.vol.Size(), place.ID}
		if now == last || place.Kept {
			return nil
		}
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), hangTime)
		defer cancel()
		v, err := findVolume(ctx, g.api, g.record.VolumeID)
		if err != nil || len(v.Stores) > 1 || v.Stores[0].StoreID != place.ID.String() || v.State == openapi.VolumeDeleting {
			return err
		}
		v.SizeBytes = int64(now.size)
		if err = putDescription(ctx, place.Store, description.Of(&v)); err == nil {
			last = now
		}
		return err
	}
	end := runAside(context.WithoutCancel(ctx), func(ctx context.Context) {
		for pause := time.Duration(0); ; {
			stopped := sleep(ctx, pause) != nil
			if stopped && pause == describeAgain {
				return
			}
			pause = describeEvery
			if err := update(); err != nil {
				g.log.Info("the volume's description in its store is not up to date; retrying", "err", err)
				pause = describeAgain
			}
			if stopped {
				return
			}
		}
	})
	return func() { _ = within(describeEvery, func() error { end(); return nil }) } // else the next gateway stores it
}
