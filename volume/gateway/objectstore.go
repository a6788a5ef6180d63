package gateway

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/copies/mirror"
	"github.com/gravenio/graven/volume/copies/spread"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/gateway/control"
	"github.com/gravenio/graven/volume/internal/move"
	"github.com/gravenio/graven/volume/objects"
	"github.com/gravenio/graven/volume/objects/pace"
)

var (
	_ volume.Copies = (*move.Store)(nil)
	_ move.Copies   = (*spread.Store)(nil)
)

// OpenStore opens all stores of a volume as one store, without the volume's gateway.
func (c *Cluster) OpenStore(ctx context.Context, v *openapi.Volume) (objects.Store, error) {
	var places []move.Place
	for i := range v.Stores {
		store, err := c.openAnyStore(ctx, v, &v.Stores[i])
		if err == nil && len(v.Stores) == 1 {
			return store, nil
		}
		if err != nil {
			for _, p := range places {
				_ = p.Store.Close() // it was not used
			}
			return nil, err
		}
		places = append(places, move.Place{Store: store})
	}
	return move.New(move.Options{}, places...), nil
}

// OpenPacedStore is OpenStore for a reader that calls awaitTurn before each of its requests. With [Cluster.GivesWay],
// the reader then takes turns on the volume's store disks.
func (c *Cluster) OpenPacedStore(
	ctx context.Context, v *openapi.Volume,
) (_ objects.Store, awaitTurn func(context.Context) error, _ error) {
	store, err := c.OpenStore(ctx, v)
	if own, ok := store.(*spread.Store); ok && c.GivesWay {
		timed := &spread.Timed{Store: own}
		return timed, timed.AwaitTurn, nil
	}
	return store, func(context.Context) error { return nil }, err
}

func (c *Cluster) openAnyStore(ctx context.Context, v *openapi.Volume, at *openapi.VolumeStore) (objects.Store, error) {
	if err := c.MayUse(at.URL); err != nil {
		return nil, err
	}
	if at.URL != apicall.ClusterStore {
		return OpenStoreAt(ctx, v, at)
	}
	store, _, err := c.openCopies(ctx, v.VolumeID, mirror.Options{})
	if err != nil {
		return nil, err
	}
	return store, nil
}

// ErrStoreUnusable is the kind of the error when a volume's folder or bucket can't be opened.
var ErrStoreUnusable = errors.New("the volume's store can't be opened")

// OpenStoreAt opens one of a volume's stores, in a folder or in S3.
func OpenStoreAt(ctx context.Context, v *openapi.Volume, at *openapi.VolumeStore) (objects.Store, error) {
	where, err := objects.ParseLocation(at.URL)
	if err == nil {
		where, err = where.Complete(os.Getenv)
	}
	if err != nil {
		return nil, fmt.Errorf("the store of volume %s: %w", v.Name, err)
	}
	store, err := objects.Open(ctx, where, at.StoreID)
	if errors.Is(err, objects.ErrNoStore) && objects.Restore(ctx, where, at.StoreID, v.VolumeID) == nil {
		store, err = objects.Open(ctx, where, at.StoreID)
	}
	return store, fault.Mark(StoreFailed(err), ErrStoreUnusable)
}

// openCopies opens the copies of a volume on the daemons' disks.
func (c *Cluster) openCopies(ctx context.Context, volumeID string, o mirror.Options) (*spread.Store, *control.Copies, error) {
	id, ok := format.ParseID(volumeID)
	if !ok {
		return nil, nil, fmt.Errorf("the volume's ID %q is no UUID", volumeID)
	}
	key, config := c.Daemons.Proof()
	list := control.NewCopies(c.API, volumeID, key)
	o.Volume, o.Control = id, list
	if o.Guests == nil {
		o.Guests = new(pace.Guests)
	}
	if config != nil {
		o.TLS = config
	}
	store, err := spread.New(ctx, o)
	if err != nil {
		return nil, nil, err
	}
	return store, list, nil
}

// StoreFailed adds what to do to the error of a store that can't be used.
func StoreFailed(err error) error {
	switch {
	case errors.Is(err, objects.ErrNoStore):
		return fault.WithHint(err, "mount the volume's file system; if the store has moved, `graven volume set NAME --store` says where it is")
	case errors.Is(err, objects.ErrForeign):
		return fault.WithHint(err, "check what is mounted there")
	}
	return err
}

// NamesCluster reports whether a user's text means apicall.ClusterStore.
func NamesCluster(text string) bool {
	return strings.EqualFold(strings.TrimSpace(text), apicall.ClusterStore)
}

// ParseStore returns the place that a user names as a store. It refuses a place that is known to
// acknowledge writes before they are durable.
func ParseStore(text string) (objects.Location, objects.Place, error) {
	where, err := objects.ParseLocation(text)
	if err == nil {
		where, err = where.Complete(os.Getenv)
	}
	if err != nil {
		return where, objects.Place{}, fault.Invalidf("--store: %s", err)
	}
	place, err := objects.Describe(where) // if that fails, opening the store says more
	if err == nil && place.Kind == objects.KindLies {
		return where, place, fault.WithHint(fmt.Errorf("%s is on %s, which acknowledges writes before they are durable: the volume would lose writes", where.Dir, place.Text),
			"name the bucket itself as --store s3://BUCKET, or a folder on another file system")
	}
	return where, place, nil
}
