package manage

import (
	"context"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/gateway"
	"github.com/gravenio/graven/volume/objects"
)

// newStore returns the store for a new volume, and what kind of place it is.
func newStore(ctx context.Context, c *gateway.Cluster, text string) (openapi.VolumeStore, objects.Place, error) {
	none := func(err error) (openapi.VolumeStore, objects.Place, error) {
		return openapi.VolumeStore{}, objects.Place{}, err
	}
	if text == "" {
		one := int32(1)
		rsp, err := apicall.Checked(c.API.ListVolumesWithResponse(ctx, &openapi.ListVolumesParams{Limit: &one}))
		if err != nil {
			return none(err)
		}
		if rsp.JSON200 != nil {
			text = rsp.JSON200.DefaultStore
		}
		if text == "" {
			return none(fault.Invalidf("--store is missing: name a folder or an S3 URL; the API servers have no --volume-store, and there are no two hosts whose daemons offer a disk for volumes, other than one in memory"))
		}
	}
	if gateway.NamesCluster(text) {
		return openapi.VolumeStore{StoreID: uuid.NewString(), URL: apicall.ClusterStore}, objects.Place{}, nil
	}
	if err := c.MayUse(text); err != nil {
		return none(err)
	}
	where, place, err := gateway.ParseStore(text)
	if err != nil {
		return none(err)
	}
	if err := restoreMarker(ctx, c, where); err != nil {
		return none(err)
	}
	id, err := objects.Create(ctx, where)
	if err != nil {
		return none(gateway.StoreFailed(err))
	}
	return openapi.VolumeStore{StoreID: id, URL: where.String()}, place, nil
}

// restoreMarker writes the marker of a store again if the marker was removed, but objects of a volume remain. With a new marker, that volume could
// not be opened any more.
func restoreMarker(ctx context.Context, c *gateway.Cluster, where objects.Location) error {
	body, err := apicall.FetchAll(func(from *string, limit *int32) (openapi.Response, error) {
		return c.API.ListVolumesWithResponse(ctx, &openapi.ListVolumesParams{Limit: limit, Continue: from})
	})
	if err != nil {
		return err
	}
	all, err := apicall.Decoded[openapi.VolumeList](body)
	for _, v := range all.Items {
		if len(v.Stores) == 1 && v.Stores[0].URL == where.String() && objects.Restore(ctx, where, v.Stores[0].StoreID, v.VolumeID) == nil {
			break
		}
	}
	return err
}

// storeRisk returns a warning about a store that can lose a volume, or "".
func storeRisk(p objects.Place) string {
	if p == (objects.Place{}) { // the zero kind is KindLocal
		return ""
	}
	switch p.Kind {
	case objects.KindLocal:
		return "the store is " + p.Text + ": if this host is lost, so is the volume"
	case objects.KindVolatile:
		return "the store is " + p.Text + ": the volume does not survive a restart of this host"
	case objects.KindUnproven:
		return "the store is " + p.Text + ", which may have a volatile write cache"
	}
	return ""
}
