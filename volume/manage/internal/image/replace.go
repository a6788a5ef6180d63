package image

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"
)

// ReplacedDisk is a disk with data that takes an image in the place of an empty disk. Blocks that
// have the image's contents already are not written, so the disk keeps sharing them with its
// snapshots. Call ClearRest after the last write.
type ReplacedDisk struct {
	Disk

	mu      sync.Mutex
	taken   []byteRange // by writes
	cleared bool
}

type byteRange struct{ off, end uint64 }

// Write implements nbd.Disk.
func (d *ReplacedDisk) Write(ctx context.Context, p []byte, off uint64) error {
	old := make([]byte, len(p))
	if !d.take(byteRange{off, off + uint64(len(p))}) || d.Read(ctx, old, off) != nil { // the write repairs damaged blocks
		return d.Disk.Write(ctx, p, off)
	}
	blockEnd := func(at int) int { return min(len(p), at+BlockSize-int((off+uint64(at))%BlockSize)) }
	isSame := func(at int) bool { return bytes.Equal(p[at:blockEnd(at)], old[at:blockEnd(at)]) }
	for at, end := 0, 0; at < len(p); at = end {
		same := isSame(at)
		for end = blockEnd(at); end < len(p) && isSame(end) == same; {
			end = blockEnd(end)
		}
		if same {
			continue
		}
		if err := d.Disk.Write(ctx, p[at:end], off+uint64(at)); err != nil {
			return err
		}
	}
	return nil
}

// take keeps ClearRest away from a range. It returns false if the range has been cleared already.
func (d *ReplacedDisk) take(r byteRange) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.cleared {
		d.taken = append(d.taken, r)
	}
	return !d.cleared
}

// ClearRest zeroes all that has not been written so far. It may run beside writes, to free space early.
func (d *ReplacedDisk) ClearRest(ctx context.Context) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.cleared {
		return nil
	}
	slices.SortFunc(d.taken, func(a, b byteRange) int { return cmp.Compare(a.off, b.off) })
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(chunksAtOnce)
	at := uint64(0)
	for _, r := range append(d.taken, byteRange{off: d.Size()}) {
		if from := at; from < r.off {
			g.Go(func() error { return d.Zero(ctx, from, r.off-from) })
		}
		at = max(at, r.end)
	}
	err := g.Wait()
	d.cleared = err == nil
	return err
}
