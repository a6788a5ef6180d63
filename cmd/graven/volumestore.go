package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	sdk "github.com/gravenio/graven"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/control"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/mirror"
	"github.com/gravenio/graven/volume/move"
	"github.com/gravenio/graven/volume/objects"
)

// clusterStore is the URL of a store on the disks of the cluster's own daemons.
const clusterStore = "cluster://"

var (
	_ volume.Copies = (*move.Store)(nil)
	_ move.Copies   = (*mirror.Store)(nil)
)

// namesCluster reports whether a user's text means clusterStore.
func namesCluster(text string) bool { return strings.EqualFold(strings.TrimSpace(text), clusterStore) }

// inCluster reports whether a volume's objects are on the daemons' disks.
func inCluster(v *openapi.Volume) bool { return len(v.Stores) == 1 && v.Stores[0].URL == clusterStore }

// openStore opens the stores that the volume's record names as one, without the volume's gateway.
func (a *app) openStore(ctx context.Context, api *openapi.ClientWithResponses, v *openapi.Volume) (objects.Store, error) {
	var places []move.Place
	for i := range v.Stores {
		var store objects.Store
		var err error
		if v.Stores[i].URL == clusterStore {
			store, err = a.copiesOf(ctx, api, v)
		} else {
			store, err = openStoreAt(ctx, v, &v.Stores[i])
		}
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

// copiesOf opens the copies of a volume on the daemons' disks, without the volume's gateway.
func (a *app) copiesOf(ctx context.Context, api *openapi.ClientWithResponses, v *openapi.Volume) (objects.Store, error) {
	reach, err := a.reach(way{via: string(verbs.Auto)})
	if err != nil {
		return nil, err
	}
	store, _, err := a.openCopies(ctx, api, reach, v.VolumeID, mirror.Options{})
	if err != nil {
		return nil, err
	}
	return store, nil
}

// openStoreAt opens one of a volume's stores, in a folder or in S3.
func openStoreAt(ctx context.Context, v *openapi.Volume, at *openapi.VolumeStore) (objects.Store, error) {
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
	return store, storeFailed(err)
}

// openCopies opens the copies of a volume on the daemons' disks.
func (a *app) openCopies(ctx context.Context, api *openapi.ClientWithResponses, reach *sdk.Daemons, volumeID string, o mirror.Options) (*mirror.Store, *control.Copies, error) {
	id, ok := format.ParseID(volumeID)
	if !ok {
		return nil, nil, fmt.Errorf("the volume's ID %q is no UUID", volumeID)
	}
	key, config := reach.Proof()
	c := control.NewCopies(api, volumeID, key)
	o.Volume, o.Control = id, c
	if config != nil {
		o.TLS = config
	}
	store, err := mirror.New(ctx, o)
	if err != nil {
		return nil, nil, err
	}
	return store, c, nil
}

// copiesPlace says where a volume's copies are.
func copiesPlace(v *openapi.Volume) string {
	hosts := make([]string, len(v.Copies))
	for i := range v.Copies {
		hosts[i] = v.Copies[i].DaemonID
	}
	return fmt.Sprintf("%d copies, on the disks of %s", len(hosts), strings.Join(hosts, " and "))
}

// withoutCopies deletes a new volume that an API server of an older release has created: that one places no copies. It returns the error for the user.
func (a *app) withoutCopies(ctx context.Context, api *openapi.ClientWithResponses, v *openapi.Volume) error {
	err := fmt.Errorf("volume %s was not created: an API server older than 0.4.0 answers, which can't place copies on the daemons' disks", v.Name)
	if derr := a.deleteVolume(ctx, api, v, false); derr != nil {
		return withHint(fmt.Errorf("%w; its record is left: %w", err, derr), "upgrade all API servers, run `graven volume rm %s`, and repeat the command", v.Name)
	}
	return withHint(err, "upgrade all API servers, then repeat the command")
}
