package volume

import (
	"context"
	"fmt"
	"slices"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// Comparison finds the blocks in which two snapshots differ. It reads only the store, so it works
// on any host, also while a gateway serves the volume.
type Comparison struct {
	reader       *reader
	top          *format.Checkpoint
	older, newer *format.Checkpoint
}

// Compare prepares the comparison of the snapshot newer with older, or with an empty disk if older
// is "". It returns ErrNoSnapshot if the checkpoint does not include the snapshots yet.
func Compare(ctx context.Context, store objects.Store, id format.ID, checkpoint, older, newer string) (*Comparison, error) {
	at, ok := format.ParseNumber(checkpoint)
	if !ok {
		return nil, fmt.Errorf("%w in the store: %s", ErrNoSnapshot, newer)
	}
	rd, err := newOfflineReader(Options{ID: id, Store: store})
	if err != nil {
		return nil, err
	}
	rd.store.givesUp = true
	c := &Comparison{reader: rd, older: &format.Checkpoint{}}
	if c.top, _, err = rd.store.readCheckpointOrCopy(ctx, id, at, 0); err == nil {
		c.newer, err = c.tree(ctx, newer)
	}
	if err == nil && older != "" {
		c.older, err = c.tree(ctx, older)
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

func (c *Comparison) tree(ctx context.Context, name string) (*format.Checkpoint, error) {
	i := slices.IndexFunc(c.top.Snapshots, func(s format.Snapshot) bool { return s.Name == name && !s.Deleted })
	if i < 0 {
		return nil, fmt.Errorf("%w in the store: %s", ErrNoSnapshot, name)
	}
	return c.reader.treeOf(ctx, &c.top.Snapshots[i])
}

// Close ends the comparison.
func (c *Comparison) Close() { c.reader.close() }

// Ranges calls f, in order, for the ranges of the newer snapshot that may differ, starting with the
// block at the offset from. It fails with ErrDamaged if the gateway has moved a map page since the
// checkpoint. In that case, compare again with the newest checkpoint.
func (c *Comparison) Ranges(ctx context.Context, from uint64, f func(off, n uint64) error) error {
	var begin, end uint64 // the pending range, in blocks
	flush := func() error {
		if begin == end {
			return nil
		}
		return f(begin*block, (end-begin)*block)
	}
	for i := from / block / format.PageRefs; i < uint64(len(c.newer.Pages)); i++ {
		refs := []format.Ref{c.newer.Pages[i], format.Hole}
		if i < uint64(len(c.older.Pages)) {
			refs[1] = c.older.Pages[i]
		}
		if refs[0] == refs[1] {
			continue
		}
		pages, err := c.reader.manyPages(inTree(ctx, c.top), refs)
		if err != nil {
			return err
		}
		for place := max(from/block, i*format.PageRefs); place < min(c.newer.Size/block, (i+1)*format.PageRefs); place++ {
			if now := pages[0][place%format.PageRefs]; now == pages[1][place%format.PageRefs] && now != format.Damaged {
				continue
			}
			if place != end {
				if err := flush(); err != nil {
					return err
				}
				begin = place
			}
			end = place + 1
		}
	}
	return flush()
}
