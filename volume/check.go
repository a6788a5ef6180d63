package volume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/lookup"
	"github.com/gravenio/graven/volume/objects"
)

// Checked is the result of [Check].
type Checked struct {
	Objects int
	Bytes   int64
	Damaged []Damage // sorted by name
	// Gaps are missing segments that precede a stored segment of the same gateway. The gateway
	// stores segments concurrently, so a gap is damage only if the log no longer has its records.
	Gaps []Damage
	// LastSegment is the number of the newest segment that the store has, or that its newest checkpoint covers.
	LastSegment uint64
	// Copies has the objects that are damaged or missing in one copy of the store and intact in
	// another copy, sorted by name. Their daemons have been notified.
	Copies []CopyDamage
	// Unread has the complete copies that could not be read.
	Unread []UnreadCopy
}

// Damage is an object that is damaged or missing.
type Damage struct {
	Object string
	Blocks int // the number of unreadable blocks, as far as it is known
	Why    error
}

// Check reads and verifies all of a volume's objects, and the objects that a clone shares with
// other volumes. A gateway may serve the volume meanwhile. If the store has several copies, Check
// reads each complete copy. It changes nothing itself. recorded is the name of the registered
// checkpoint, or "". progress may be nil.
func Check(ctx context.Context, store objects.Store, id format.ID, recorded string, progress func(done, of int64)) (*Checked, error) {
	c := &checker{store: store, id: id, recorded: recorded, out: &Checked{}, suspects: map[format.Name]Damage{}, newer: map[uint64]segmentBefore{}}
	c.copies = newCopyCheck(store)
	if err := c.list(ctx); err != nil {
		return nil, err
	}
	if err := c.addShared(ctx); err != nil {
		return nil, err
	}
	all, total := []format.Name{}, int64(0)
	for n, size := range c.stored {
		all, total = append(all, n), total+size
	}
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(checks)
	for _, n := range all {
		g.Go(func() error {
			err := c.object(gctx, n)
			c.mu.Lock()
			defer c.mu.Unlock()
			c.out.Objects, c.out.Bytes = c.out.Objects+1, c.out.Bytes+c.stored[n]
			if progress != nil {
				progress(c.out.Bytes, total)
			}
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	return c.out, c.classify(ctx)
}

const (
	checks   = 4 // objects that are read concurrently
	attempts = 5 // for each request, while the store is unavailable
)

type checker struct {
	store    objects.Store
	id       format.ID
	recorded string
	stored   map[format.Name]int64 // sizes
	copies   *copyCheck
	top      format.Number   // the checkpoint that newest has last returned
	lost     []format.Number // the committed checkpoints that newest has last passed over

	mu       sync.Mutex
	out      *Checked
	suspects map[format.Name]Damage
	newer    map[uint64]segmentBefore // by number, the segment of the latest epoch
}

// segmentBefore is a segment's term, and its predecessor.
type segmentBefore struct {
	format.Term
	before format.Number
}

// follow records a segment's predecessor. If two segments have the same number, the segment of the
// later epoch counts.
func (c *checker) follow(b []byte, n format.Name) {
	t, _, err := format.DecodeTail(b, n)
	c.mu.Lock()
	defer c.mu.Unlock()
	if now, ok := c.newer[n.Number.Number]; err == nil && !isFlattened(&t) && (!ok || now.Epoch < n.Epoch) {
		c.newer[n.Number.Number] = segmentBefore{n.Term, t.Before}
	}
}

// isFlattened reports whether a segment is a copy that a flatten has stored. Its epoch says nothing
// about the segments with higher numbers.
func isFlattened(t *format.Trailer) bool { return t.End == 0 && t.Before == format.Number{} }

// try retries f while the store is unavailable.
func (c *checker) try(ctx context.Context, f func() error) error {
	for i := 1; ; i++ {
		err := f()
		if err == nil || isWithheld(err) || i == attempts {
			return err
		}
		if err := wait.Sleep(ctx, time.Duration(i)*time.Second); err != nil {
			return err
		}
	}
}

func (c *checker) list(ctx context.Context) error {
	c.stored = map[format.Name]int64{}
	return c.listInto(ctx, c.stored, "")
}

// addShared adds a clone's shared objects to the objects to be read. If the clone's gateway deletes
// map pages meanwhile, addShared repeats the search with the newer checkpoint.
func (c *checker) addShared(ctx context.Context) error {
	var last *format.Checkpoint
	for range attempts {
		top, _, err := c.needed(ctx)
		if err != nil || top == nil || last != nil && top.Time == last.Time {
			return err
		}
		s, err := findShared(ctx, c.store, c.id, top)
		if err != nil {
			return fmt.Errorf("look for the objects that it shares: %w", err)
		}
		maps.Copy(c.stored, s.sizes)
		maps.Copy(c.suspects, s.damaged)
		if last = top; !s.partial {
			break
		}
	}
	return nil
}

// listInto adds the sizes of objects to a map. A failed attempt may leave entries behind, which is
// harmless: those objects existed a moment ago.
func (c *checker) listInto(ctx context.Context, sizes map[format.Name]int64, prefix string) error {
	return c.try(ctx, func() error {
		return c.store.List(ctx, c.id.String()+"/"+prefix, func(name string, size int64) error {
			if n, ok := format.ParseName(name); ok {
				sizes[n] = size
			}
			return nil
		})
	})
}

// object verifies an object, and records it as a suspect if it is damaged.
func (c *checker) object(ctx context.Context, n format.Name) error {
	if b := c.copies.read(ctx, n); b != nil {
		if n.Kind == format.KindSegment && n.Volume == c.id {
			c.follow(b, n)
		}
		return nil
	}
	blocks, err := c.verify(ctx, c.store, n)
	if copies, ok := c.store.(Copies); ok && errors.Is(err, format.ErrCorrupt) { // one intact copy is enough
		for _, one := range copies.Each(n.String()) {
			if _, oerr := c.verify(ctx, one, n); oerr == nil {
				return nil
			}
		}
	}
	switch {
	case err == nil:
		return nil
	case !isBad(err):
		return fmt.Errorf("read object %s: %w", n, err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.suspects[n] = Damage{n.String(), blocks, err}
	return nil
}

// verify reads an object, and returns how many of its blocks are damaged.
func (c *checker) verify(ctx context.Context, store objects.Store, n format.Name) (blocks int, err error) {
	b := make([]byte, c.stored[n])
	if err := c.try(ctx, func() error { return store.Get(ctx, n.String(), 0, b) }); err != nil {
		return 0, err
	}
	if blocks, err = format.Verify(b, n); err == nil && n.Kind == format.KindSegment && n.Volume == c.id {
		c.follow(b, n)
	}
	return blocks, err
}

// classify determines which objects are missing, and which damaged objects the volume needs.
// Listing a store can take minutes, during which a gateway keeps deleting objects. An object counts
// as missing only if the checkpoints from before and after the listing both need it.
func (c *checker) classify(ctx context.Context) error {
	_, before, err := c.needed(ctx)
	if err == nil {
		err = c.list(ctx)
	}
	if err != nil {
		return err
	}
	for n, blocks := range before {
		if _, ok := c.stored[n]; !ok && n.Volume == c.id {
			c.suspects[n] = Damage{n.String(), blocks, objects.ErrNotExist}
		}
	}
	recorded, _ := format.ParseNumber(c.recorded)
	for _, n := range append([]format.Number{recorded}, c.lost...) {
		if n.Number > 0 && !c.hasCheckpointSince(n) {
			c.out.Damaged = append(c.out.Damaged, Damage{format.Name{Volume: c.id, Kind: format.KindCheckpoint, Number: n}.String(), 0, objects.ErrNotExist})
			break
		}
	}
	top, needed, err := c.needed(ctx)
	if err != nil {
		return err
	}
	last := uint64(0)
	if top != nil {
		last = top.LastSegment
	}
	c.findGaps(last)
	c.out.LastSegment = last
	for n := range c.stored {
		if n.Volume == c.id && n.Kind == format.KindSegment {
			c.out.LastSegment = max(c.out.LastSegment, n.Number.Number)
		}
	}
	for n, d := range c.suspects {
		_, isNeeded := needed[n]
		_, isThere := c.stored[n]
		newer := n.Kind == format.KindSegment && n.Number.Number > last || n.Kind == format.KindCheckpoint || n.Kind == format.KindCopy
		if isNeeded || isThere && newer {
			c.out.Damaged = append(c.out.Damaged, d)
		}
	}
	slices.SortFunc(c.out.Damaged, func(a, b Damage) int { return cmp.Compare(a.Object, b.Object) })
	c.out.Copies, c.out.Unread = c.copies.classify(ctx, func(n format.Name) (isNeeded, isRecent bool) {
		if n.Kind == format.KindCopy {
			n.Kind = format.KindCheckpoint
		}
		_, isNeeded = needed[n]
		isRecent = !isNeeded && n.Volume == c.id && n.Kind == format.KindSegment && n.Number.Number > last
		return isNeeded || isRecent || top != nil && c.isCheckpointOf(top, n), isRecent
	})
	return context.Cause(ctx)
}

// isCheckpointOf reports whether an object is the newest checkpoint (top), or the checkpoint of a
// snapshot.
func (c *checker) isCheckpointOf(top *format.Checkpoint, n format.Name) bool {
	return n.Volume == c.id && n.Kind == format.KindCheckpoint &&
		(n.Number == c.top || slices.ContainsFunc(top.Snapshots, func(s format.Snapshot) bool { return s.Keeps(n.Number) }))
}

// findGaps finds missing segments after last, which is the checkpoint's last segment.
func (c *checker) findGaps(last uint64) {
	epoch := uint64(0)
	for _, number := range slices.Sorted(maps.Keys(c.newer)) {
		s := c.newer[number]
		if s.Epoch < epoch { // a fenced gateway stored it, and no head names it
			continue
		}
		epoch = s.Epoch
		n := format.Name{Volume: c.id, Kind: format.KindSegment, Number: s.before}
		if _, ok := c.stored[n]; ok || s.before.Number <= last {
			continue
		}
		if d := (Damage{n.String(), 0, objects.ErrNotExist}); s.before.Term == s.Term {
			c.out.Gaps = append(c.out.Gaps, d)
		} else {
			c.out.Damaged = append(c.out.Damaged, d)
		}
	}
}

// hasCheckpointSince reports whether the store has a copy of this checkpoint or of a newer
// checkpoint.
func (c *checker) hasCheckpointSince(at format.Number) bool {
	for n := range c.stored {
		if slices.Contains(lookup.Kinds, n.Kind) && lookup.Compare(n.Number, at) >= 0 {
			return true
		}
	}
	return false
}

// needed returns the newest checkpoint, or nil, and the block count of each object that the
// checkpoint needs.
func (c *checker) needed(ctx context.Context) (top *format.Checkpoint, all map[format.Name]int, err error) {
	stored := map[format.Name]int64{} // checkpoints
	for i := 1; ; i++ {
		clear(stored)
		for _, kind := range lookup.Kinds {
			if err := c.listInto(ctx, stored, string(rune(kind))+"/"); err != nil {
				return nil, nil, err
			}
		}
		var gone bool
		if top, gone, err = c.newest(ctx, stored); err != nil || !gone || i == attempts {
			break
		}
	}
	all = map[format.Name]int{}
	if err != nil || top == nil {
		return nil, all, err
	}
	for _, o := range top.Objects {
		a := top.Authors[o.Author]
		all[format.Name{Volume: a.Volume, Kind: o.Kind(), Number: format.Number{Number: o.Number, Term: a.Term}}] = int(o.Blocks)
	}
	for _, s := range top.Snapshots {
		for _, n := range s.Checkpoints() {
			// A full store has only one copy, until the next open.
			if _, ok := stored[format.Name{Volume: c.id, Kind: format.KindCopy, Number: n}]; !ok {
				all[format.Name{Volume: c.id, Kind: format.KindCheckpoint, Number: n}] = 0
			}
		}
	}
	return top, all, nil
}

// newest reads the newest checkpoint that a head has named, or returns nil if there is none. gone
// means that a checkpoint was deleted after the listing. A newer checkpoint then exists, and the
// result may be the checkpoint of an old snapshot.
func (c *checker) newest(ctx context.Context, stored map[format.Name]int64) (top *format.Checkpoint, gone bool, err error) {
	var deleted []format.Number
	object := func(ctx context.Context, n format.Name) (*format.Checkpoint, error) {
		size, ok := stored[n]
		if !ok {
			return nil, objects.ErrNotExist
		}
		b := make([]byte, size)
		if err := c.try(ctx, func() error { return c.store.Get(ctx, n.String(), 0, b) }); err != nil {
			if isMissing(err) {
				deleted = append(deleted, n.Number)
			}
			return nil, err
		}
		return lookup.Decode(b, n)
	}
	recorded, _ := format.ParseNumber(c.recorded)
	found, err := lookup.Search{
		Reader: lookup.Reader{Volume: c.id, Object: object, Lost: unusable},
		Listed: maps.Keys(stored), Committed: []format.Number{recorded}, Unproven: lookup.Never,
	}.Newest(ctx)
	c.top, c.lost = found.At, found.Lost
	return found.Top, slices.ContainsFunc(deleted, func(n format.Number) bool { return n != found.At }), err
}
