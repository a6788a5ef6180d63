package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/gravenio/graven/internal/headroom"
	"github.com/gravenio/graven/internal/imported"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/objects"
)

var errNoRoom = errors.New("it does not fit")

// storeRoom is what a volume's store can take.
type storeRoom struct {
	free  uint64 // bytes, where the volume is now
	most  uint64 // with what the volume can free, and where it can be moved
	place string
}

// usable leaves out the reserve in which gateways free space, an object that is on its way, and what objects have besides data.
func usable(free, size uint64) uint64 {
	return free - min(free, headroom.Of(size)+min(8<<20, size/8)+free/32)
}

// roomOf returns false if the store does not tell. own is how many bytes the volume can free.
func (c *snapshots) roomOf(ctx context.Context, v *openapi.Volume, own uint64) (storeRoom, bool) {
	if inCluster(v) {
		return c.roomOnDisks(ctx, v, own)
	}
	at := &v.Stores[len(v.Stores)-1]
	if where, err := objects.ParseLocation(at.URL); err != nil || where.Dir == "" {
		return storeRoom{}, false
	}
	store, err := openStoreAt(ctx, v, at)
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

func (c *snapshots) roomOnDisks(ctx context.Context, v *openapi.Volume, own uint64) (storeRoom, bool) {
	body, err := fetchAll(func(from *string, limit *int32) (openapi.Response, error) {
		return c.api.ListDaemonsWithResponse(ctx, &openapi.ListDaemonsParams{Limit: limit, Continue: from})
	})
	if err != nil {
		return storeRoom{}, false
	}
	list, _ := decoded[openapi.DaemonList](body) // an empty one tells nothing
	return roomAmong(list.Items, v.Copies, own)
}

// roomAmong returns the room on the second best disk, since each of two has all of the volume.
func roomAmong(daemons []openapi.Daemon, copies []openapi.VolumeCopy, own uint64) (storeRoom, bool) {
	r, all := storeRoom{free: math.MaxUint64, place: "each of two copies on the daemons' disks"}, []uint64{}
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
	r.most = all[max(0, len(all)-2)]
	return r, true
}

// withinRoom returns an error if the image is known not to fit. Otherwise it returns the disk, which takes no more than fits.
func (i *importer) withinRoom(ctx context.Context, g *gateway) (*boundedDisk, error) {
	to := &boundedDisk{target: g.vol, most: math.MaxUint64}
	stats, replaces := g.vol.Stats(), i.image.header().From == ""
	kept := uint64(0)
	if !replaces {
		kept = stats.Used
	}
	for _, s := range g.vol.Snapshots() {
		if !imported.IsMark(s.ID) {
			kept += s.Alone
		}
	}
	stored := max(stats.Stored, stats.Used)
	if r := g.record.Report; r != nil && stats.Stored == 0 { // it is being counted
		stored = max(stored, uint64(r.StoredBytes))
	}
	room, known := i.roomOf(ctx, &g.record, max(stats.Freeing, stored-min(stored, kept)))
	if !known {
		return to, nil
	}
	if replaces && stats.Used > room.free/64 { // fewer data are within the margin
		to.crowded, to.makeRoom = room.free/2, func(ctx context.Context) error { return i.giveUpFormer(ctx, g) }
	}
	if i.noRoomCheck {
		return to, nil
	}
	if to.most, to.place = room.most, room.place; i.image.data <= room.most {
		return to, nil
	}
	return to, i.image.tryWithin(ctx, room)
}

// tryWithin reads an image whose data may be too many, to leave out the zeroes among them.
func (im *image) tryWithin(ctx context.Context, room storeRoom) error {
	to := &boundedDisk{target: nowhere(im.diskSize()), most: room.most, place: room.place}
	if im.diff != nil {
		return fmt.Errorf("%s has %s of data: %w", im.name, humanSize(im.data), to.noRoom())
	}
	trial := *im
	err := trial.copyTo(ctx, to, new(atomic.Uint64))
	if to.failure() != nil {
		return fmt.Errorf("%s has up to %s of data: %w", im.name, humanSize(im.data), to.failure())
	}
	if err == nil {
		_, err = im.file.Seek(0, io.SeekStart)
	}
	return err
}

// boundedDisk is a disk that takes a number of bytes.
type boundedDisk struct {
	target
	most  uint64
	place string

	mu       sync.Mutex
	written  uint64
	crowded  uint64                      // the number of bytes before which makeRoom is called
	makeRoom func(context.Context) error // nil if that is not needed any more
	err      error
}

// Write implements nbd.Disk.
func (d *boundedDisk) Write(ctx context.Context, p []byte, off uint64) error {
	if err := d.count(ctx, uint64(len(p))); err != nil {
		return err
	}
	return d.target.Write(ctx, p, off)
}

func (d *boundedDisk) count(ctx context.Context, n uint64) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch d.written += n; {
	case d.err != nil:
	case d.written > d.most:
		d.err = d.noRoom()
	case d.written > d.crowded && d.makeRoom != nil:
		d.err, d.makeRoom = d.makeRoom(ctx), nil
	}
	return d.err
}

func (d *boundedDisk) noRoom() error {
	return withHint(fmt.Errorf("%w: there is room for %s in %s", errNoRoom, humanSize(d.most), d.place),
		"free space there, add disks, or choose another store; if the store compresses data or grows by itself, add --no-space-check")
}

// failure returns why writes were refused, which qemu-img does not pass on.
func (d *boundedDisk) failure() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.err
}

// nowhere is a disk of this size that keeps nothing.
type nowhere uint64

func (n nowhere) Size() uint64                                   { return uint64(n) }
func (nowhere) Read(_ context.Context, p []byte, _ uint64) error { clear(p); return nil }
func (nowhere) Write(context.Context, []byte, uint64) error      { return nil }
func (nowhere) Zero(context.Context, uint64, uint64) error       { return nil }
func (nowhere) Discard(context.Context, uint64, uint64) error    { return nil }
func (nowhere) Resize(context.Context, uint64) error             { return nil }
