package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// cachedRegions is how many regions a View has in memory. A file system's reader alternates between a file's data, its
// inode and its directory.
const cachedRegions = 3

// View is a backup as a disk that can only be read. It fetches a region when the region is first read.
type View struct {
	t *Target
	m *manifest

	turn   chan struct{}  // has a token while a read runs; it guards cached
	cached []cachedRegion // the last one that was read comes last
}

type cachedRegion struct {
	number int32 // negative if the buffer has no region
	*buffer
}

// Browse passes use a view of a backup, and keeps policies from the backup meanwhile.
func (t *Target) Browse(ctx context.Context, b *Backup, use func(*View) error) error {
	return t.holding(ctx, b, func(m *manifest) error {
		return use(&View{t: t, m: m, turn: make(chan struct{}, 1)})
	})
}

// Size returns the disk's size in bytes.
func (v *View) Size() uint64 { return uint64(v.m.Size) }

// Read fills p from an offset. It fails for a region with a damaged piece. It may be called from any goroutine.
func (v *View) Read(ctx context.Context, p []byte, off uint64) error {
	if off > v.Size() || uint64(len(p)) > v.Size()-off {
		return fmt.Errorf("%d bytes at %d are beyond the end of the disk", len(p), off)
	}
	select {
	case v.turn <- struct{}{}:
		defer func() { <-v.turn }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	for len(p) > 0 {
		part, number := p[:min(uint64(len(p)), regionSize-off%regionSize)], int32(off/regionSize)
		if v.isHole(number) {
			clear(part)
		} else if b, err := v.region(ctx, number); err == nil {
			b.read(part, off%regionSize)
		} else {
			return err
		}
		p, off = p[len(part):], off+uint64(len(part))
	}
	return nil
}

func (v *View) isHole(number int32) bool {
	_, runs := v.m.region(number)
	return len(runs) == 0
}

// region returns a region's buffer, which is valid until the next call.
func (v *View) region(ctx context.Context, number int32) (*buffer, error) {
	i := slices.IndexFunc(v.cached, func(c cachedRegion) bool { return c.number == number })
	if i < 0 && len(v.cached) < cachedRegions {
		v.cached = slices.Insert(v.cached, 0, cachedRegion{-1, new(buffer)})
	}
	if i < 0 {
		i, v.cached[0].number = 0, -1
		if err := v.t.load(ctx, v.m, incoming{region: number}, v.cached[0].buffer); err != nil {
			return nil, err
		}
	}
	found := cachedRegion{number, v.cached[i].buffer}
	v.cached = append(slices.Delete(v.cached, i, i+1), found)
	return found.buffer, nil
}

// Allocation calls f for the parts of a range, until f returns false. It knows only the holes that fill a region, so it
// fetches nothing.
func (v *View) Allocation(_ context.Context, off, n uint64, f func(n uint64, hole bool) bool) error {
	for end := off + n; off < end; off += n {
		if n = min(end-off, regionSize-off%regionSize); !f(n, v.isHole(int32(off/regionSize))) {
			break
		}
	}
	return nil
}

// Write implements nbd.Disk.
func (*View) Write(context.Context, []byte, uint64) error { return errors.ErrUnsupported }

// Zero implements nbd.Disk.
func (*View) Zero(context.Context, uint64, uint64) error { return errors.ErrUnsupported }

// Discard implements nbd.Disk.
func (*View) Discard(context.Context, uint64, uint64) error { return errors.ErrUnsupported }
