package gateway

import (
	"bytes"
	"context"
	"errors"
	"time"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/volumes/description"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

const (
	describeEvery  = 2 * time.Second  // how often a gateway looks whether size or store have changed
	describeAgain  = 30 * time.Second // after a failure
	respecifyEvery = time.Minute      // how often it asks for the specification, which others change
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
	if v.Report == nil || v.State == openapi.VolumeDeleting || description.IsNewerThan(v) {
		return
	}
	if v.Stores[0].URL == apicall.ClusterStore {
		c.AwaitDescribed(ctx, v.VolumeID, func(d *description.Description) bool { return d.Matches(v) })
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
		if other, err := c.AdoptedBy(ctx, store, v.VolumeID); err != nil || other != "" {
			return err
		}
		return PutDescription(ctx, store, description.Of(v))
	})
	if err != nil {
		c.Feedback.Notef("the volume's next gateway updates its description in the store, which this host can't write: %v", err)
	}
}

// AwaitDescribed waits a moment until the agents have stored a changed description. An agent asks
// for it when a client reads the old one, and otherwise with its next report.
func (c *Cluster) AwaitDescribed(ctx context.Context, volumeID string, isNew func(*description.Description) bool) {
	ctx, cancel := context.WithTimeout(ctx, describeEvery)
	defer cancel()
	err := c.EachCopy(ctx, volumeID, func(one *copies.Client) error {
		for begun := time.Now(); ; {
			about, err := one.Description(ctx)
			if err != nil {
				return err
			}
			if d, err := description.Decode([]byte(about.Text), volumeID); err == nil && isNew(d) {
				return nil
			}
			if err := wait.Sleep(ctx, wait.PollPause(begun)); err != nil {
				return err
			}
		}
	})
	if err != nil {
		c.Logger.Debug("the agents update the volume's description with their next reports", "err", err)
	}
}

// readDescription returns a volume's newest intact description, or nil. store is nil for the daemons' disks.
func (c *Cluster) readDescription(ctx context.Context, volumeID string, store objects.Store) (newest *description.Description, err error) {
	if store != nil {
		text, err := store.Tail(ctx, description.Object(volumeID), description.MaxBytes)
		if err != nil && !errors.Is(err, objects.ErrNotExist) && !errors.Is(err, objects.ErrUnreadable) {
			return nil, err
		}
		newest, _ = description.Decode(text, volumeID)
		return newest, nil
	}
	var at time.Time
	err = c.EachCopy(ctx, volumeID, func(one *copies.Client) error {
		about, err := one.Description(ctx)
		if d, _ := description.Decode([]byte(about.Text), volumeID); d != nil && about.At.After(at) {
			newest, at = d, about.At
		}
		return err
	})
	return newest, err
}

// described has the parts of a description that change while a gateway runs.
type described struct {
	size  uint64
	store format.ID
}

// keepDescribed keeps the description of the open volume up to date until stop.
func (g *Gateway) keepDescribed(ctx context.Context) (stop func()) {
	var last described
	var lastAt time.Time
	update := func() error {
		place := g.store.Current()
		now := described{g.Volume.Size(), place.ID}
		if (now == last && time.Since(lastAt) < respecifyEvery) || place.Kept || g.adopted.Load() != nil {
			return nil
		}
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), hangTime)
		defer cancel()
		v, err := g.Find(ctx, g.Record.VolumeID)
		if err != nil || len(v.Stores) > 1 || v.Stores[0].StoreID != place.ID.String() || v.State == openapi.VolumeDeleting {
			return err
		}
		if description.IsNewerThan(&v) {
			return ErrOutdated
		}
		v.SizeBytes = int64(now.size)
		if err = PutDescription(ctx, place.Store, description.Of(&v)); err == nil {
			last, lastAt = now, time.Now()
		}
		return err
	}
	end := wait.Background(context.WithoutCancel(ctx), func(ctx context.Context) {
		for pause := time.Duration(0); ; {
			stopped := wait.Sleep(ctx, pause) != nil
			if stopped && pause == describeAgain {
				return
			}
			pause = wait.UntilBeat(describeEvery)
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
