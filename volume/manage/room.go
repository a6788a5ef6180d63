package manage

import (
	"context"
	"math"
	"slices"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/headroom"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/internal/gateway"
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

// roomOf returns false if the store does not tell. own is how many bytes the volume can free.
func roomOf(ctx context.Context, c *gateway.Cluster, v *openapi.Volume, own uint64) (storeRoom, bool) {
	if apicall.InCluster(v) {
		return roomOnDisks(ctx, c, v, own)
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

func roomOnDisks(ctx context.Context, c *gateway.Cluster, v *openapi.Volume, own uint64) (storeRoom, bool) {
	body, err := apicall.FetchAll(func(from *string, limit *int32) (openapi.Response, error) {
		return c.API.ListDaemonsWithResponse(ctx, &openapi.ListDaemonsParams{Limit: limit, Continue: from})
	})
	if err != nil {
		return storeRoom{}, false
	}
	list, _ := apicall.Decoded[openapi.DaemonList](body) // an empty list tells nothing
	return roomAmong(list.Items, v.Copies, max(2, int(v.WantedCopies)), own)
}

// roomAmong returns the room on the worst of the best disks, since each copy has all of the volume.
func roomAmong(daemons []openapi.Daemon, copies []openapi.VolumeCopy, wanted int, own uint64) (storeRoom, bool) {
	r, all := storeRoom{free: math.MaxUint64, place: "each copy on the daemons' disks"}, []uint64{}
	for i := range daemons {
		d := &daemons[i]
		if d.Store == nil || d.Store.SizeBytes == 0 {
			continue
		}
		free, size := uint64(d.Store.FreeBytes), uint64(d.Store.SizeBytes)
		if slices.ContainsFunc(copies, func(c openapi.VolumeCopy) bool { return c.DaemonID == d.DaemonID }) {
			r.free, all = min(r.free, usable(free, size)), append(all, usable(free+own, size))
		} else if d.State == openapi.DaemonUp && d.Store.Error == "" {
			all = append(all, usable(free, size))
		}
	}
	if len(all) == 0 {
		return r, false
	}
	slices.Sort(all)
	r.most = all[max(0, len(all)-wanted)]
	return r, true
}
