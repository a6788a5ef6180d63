package manage

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/volumes/headroom"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/gateway"
	"github.com/gravenio/graven/volume/objects"
)

// storeRoom is what a volume's store can take.
type storeRoom struct {
	free  uint64 // bytes, where the volume is now
	most  uint64 // including the space that garbage collection or a move can provide
	place string
}

// usable leaves out the reserve for garbage collection, an object that is being stored, and the objects' metadata.
func usable(free, size uint64) uint64 {
	return free - min(free, headroom.Of(size)+min(8<<20, size/8)+free/32)
}

// noFillLimit is the fill in percent up to which guests may write.
const noFillLimit = 100

// roomForJob is roomOf for an import or a flatten, which must stay below the fill limit of store disks.
func roomForJob(ctx context.Context, c *gateway.Cluster, v *openapi.Volume, own uint64) (storeRoom, bool) {
	maxFill := noFillLimit // if the caller may not read the limit, the disks enforce it later
	if apicall.InCluster(v) {
		if rsp, err := apicall.Checked(c.API.GetOperatorSettingsWithResponse(ctx)); err == nil && rsp.JSON200 != nil {
			maxFill = cmp.Or(int(rsp.JSON200.Limits.MaxFillPercent), headroom.DefaultMaxFill)
		}
	}
	return roomOf(ctx, c, v, own, maxFill)
}

// roomOf returns false if the store does not tell. own is how many bytes the volume can free.
func roomOf(ctx context.Context, c *gateway.Cluster, v *openapi.Volume, own uint64, maxFill int) (storeRoom, bool) {
	if apicall.InCluster(v) {
		return roomOnDisks(ctx, c, v, own, maxFill)
	}
	at := &v.Stores[len(v.Stores)-1]
	if where, err := objects.ParseLocation(at.URL); err != nil || where.Dir == "" {
		return storeRoom{}, false
	}
	store, err := gateway.OpenStoreAt(ctx, v, at)
	if err != nil {
		return storeRoom{}, false
	}
	defer func() { _ = store.Close() }() // nothing was written
	folder, ok := store.(objects.Roomy)
	if !ok {
		return storeRoom{}, false
	}
	left, size, err := folder.Room()
	return storeRoom{usable(left, size), usable(left+own, size), "the store " + at.URL}, err == nil && size > 0
}

func roomOnDisks(ctx context.Context, c *gateway.Cluster, v *openapi.Volume, own uint64, maxFill int) (storeRoom, bool) {
	return roomAmong(knownDaemons(ctx, c), max(2, int(v.WantedCopies)), own, maxFill)
}

// knownDaemons returns all daemons, or none if the API does not tell.
func knownDaemons(ctx context.Context, c *gateway.Cluster) []openapi.Daemon {
	body, err := apicall.FetchAll(func(from *string, limit *int32) (openapi.Response, error) {
		return c.API.ListDaemonsWithResponse(ctx, &openapi.ListDaemonsParams{Limit: limit, Continue: from})
	})
	if err != nil {
		return nil
	}
	list, _ := apicall.Decoded[openapi.DaemonList](body) // an empty list tells nothing
	return list.Items
}

// roomAmong returns the room on all disks, over which a volume's parts can spread.
func roomAmong(daemons []openapi.Daemon, wanted int, own uint64, maxFill int) (storeRoom, bool) {
	byHost, place := map[string]int64{}, "the store on the daemons' disks"
	for i := range daemons {
		d := &daemons[i]
		for _, disk := range apicall.DisksOf(d) {
			if disk.SizeBytes > 0 && disk.Error == "" && d.State == openapi.DaemonUp {
				room := int64(usable(uint64(disk.FreeBytes), uint64(disk.SizeBytes)))
				if below := max(0, disk.FreeBytes-headroom.ForGuests(disk.UsedBytes+disk.FreeBytes, maxFill)); below < room {
					room, place = below, "the store on the daemons' disks, up to `graven operator limits --max-fill`,"
				}
				byHost[cmp.Or(d.Labels["host"], d.DaemonID)] += room
			}
		}
	}
	if len(byHost) == 0 {
		return storeRoom{}, false
	}
	free := uint64(headroom.Usable(slices.Collect(maps.Values(byHost)), min(wanted, len(byHost))))
	return storeRoom{free, free + own - own/32, place}, true
}
