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

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// Checked is what [Check] has found.
type Checked struct {
	Objects int
	Bytes   int64
	Damaged []Damage // in the order of names
	// Gaps are segments that are missing before a later one of the same gateway. They are damage only if the log no longer has them: segments are
	// stored several at a time.
	Gaps []Damage
	// Copies has the objects that are damaged or missing in one copy of the store and intact in another, in the order of names. Their daemons have been told.
	Copies []CopyDamage
	// Unread has the complete copies that could not be read.
	Unread []UnreadCopy
}

// Damage is an object that is damaged or missing.
type Damage struct {
	Object string
	Blocks int // how many can't be read, as far as is known
	Why    error
}

// Check reads everything that the store has of a volume, and what a clone needs of other volumes, also while a gateway serves it. Of a store with several
// copies, it reads each complete one. It changes nothing itself. recorded is the name of the registered checkpoint, or "". progress may be nil.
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
	return c.out, c.judge(ctx)
}

const (
	checks   = 4 // objects that are read at a time
	attempts = 5 // at a store that does not answer
)

type checker struct {
	store    objects.Store
	id       format.ID
	recorded string
	stored   map[format.Name]int64 // sizes
	copies   *copyCheck
	top      format.Number // of the checkpoint that newest has returned last

	mu       sync.Mutex
	out      *Checked
	suspects map[format.Name]Damage
	newer    map[uint64]segmentBefore // by number: the newest segment that has it
}

// segmentBefore is a segment's term, and the segment that it follows.
type segmentBefore struct {
	format.Term
	before format.Number
}

// follow notes which segment a segment follows. Of two with one number, the later writer's counts.
func (c *checker) follow(b []byte, n format.Name) {
	t, _, err := format.DecodeTail(b, n)
	c.mu.Lock()
	defer c.mu.Unlock()
	if now, ok := c.newer[n.Number.Number]; err == nil && (!ok || now.Epoch < n.Epoch) {
		c.newer[n.Number.Number] = segmentBefore{n.Term, t.Before}
	}
}

// try repeats f while the store does not answer.
func (c *checker) try(ctx context.Context, f func() error) error {
	for i := 1; ; i++ {
		err := f()
		if err == nil || isLost(err) || i == attempts {
			return err
		}
		select {
		case <-time.After(time.Duration(i) * time.Second):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

func (c *checker) list(ctx context.Context) error {
	c.stored = map[format.Name]int64{}
	return c.listInto(ctx, c.stored, "")
}

// addShared adds the objects that a clone shares to those that are read. Its gateway may delete pages of the map meanwhile: then there is a newer one.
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

// listInto adds the sizes of objects to a map. An attempt that fails may leave some there: they were there a moment ago.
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

// object reads an object, and notes it if it is damaged.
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
	case !isLost(err) && !errors.Is(err, format.ErrCorrupt) && !errors.Is(err, format.ErrVersion):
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

// judge finds out which objects are missing, and which damaged ones are needed: others were deleted meanwhile, or will be. To list a store takes
// minutes, in which a gateway goes on. What one checkpoint needs before and another one after that was there all the time.
func (c *checker) judge(ctx context.Context) error {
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
	if n, ok := format.ParseNumber(c.recorded); ok && !c.hasCheckpointSince(n) {
		c.out.Damaged = append(c.out.Damaged, Damage{format.Name{Volume: c.id, Kind: format.KindCheckpoint, Number: n}.String(), 0, objects.ErrNotExist})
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
	for n, d := range c.suspects {
		_, isNeeded := needed[n]
		_, isThere := c.stored[n]
		newer := n.Kind == format.KindSegment && n.Number.Number > last || n.Kind == format.KindCheckpoint || n.Kind == format.KindCopy
		if isNeeded || isThere && newer {
			c.out.Damaged = append(c.out.Damaged, d)
		}
	}
	slices.SortFunc(c.out.Damaged, func(a, b Damage) int { return cmp.Compare(a.Object, b.Object) })
	c.out.Copies, c.out.Unread = c.copies.judge(ctx, func(n format.Name) (isNeeded, isRecent bool) {
		if n.Kind == format.KindCopy {
			n.Kind = format.KindCheckpoint
		}
		_, isNeeded = needed[n]
		isRecent = !isNeeded && n.Volume == c.id && n.Kind == format.KindSegment && n.Number.Number > last
		return isNeeded || isRecent || top != nil && c.isCheckpointOf(top, n), isRecent
	})
	return context.Cause(ctx)
}

// isCheckpointOf reports whether an object is the newest checkpoint, which is top, or that of a snapshot.
func (c *checker) isCheckpointOf(top *format.Checkpoint, n format.Name) bool {
	return n.Volume == c.id && n.Kind == format.KindCheckpoint &&
		(n.Number == c.top || slices.ContainsFunc(top.Snapshots, func(s format.Snapshot) bool { return s.Checkpoint == n.Number }))
}

// findGaps finds the segments that are missing behind the checkpoint, whose last one is given.
func (c *checker) findGaps(last uint64) {
	epoch := uint64(0)
	for _, number := range slices.Sorted(maps.Keys(c.newer)) {
		s := c.newer[number]
		if s.Epoch < epoch { // a later gateway has begun before it, so no head names it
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

// hasCheckpointSince reports whether the store has a copy of the checkpoint of this name, or a newer one.
func (c *checker) hasCheckpointSince(at format.Number) bool {
	for n := range c.stored {
		if (n.Kind == format.KindCheckpoint || n.Kind == format.KindCopy) && cmp.Or(cmp.Compare(n.Epoch, at.Epoch), cmp.Compare(n.Number.Number, at.Number)) >= 0 {
			return true
		}
	}
	return false
}

// needed returns the newest checkpoint, or nil, and how many blocks each object has that it needs.
func (c *checker) needed(ctx context.Context) (top *format.Checkpoint, all map[format.Name]int, err error) {
	stored := map[format.Name]int64{} // checkpoints
	for i := 1; ; i++ {
		clear(stored)
		for _, kind := range checkpointKinds {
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
		first := format.Name{Volume: c.id, Kind: format.KindCheckpoint, Number: s.Checkpoint}
		second := first
		second.Kind = format.KindCopy
		if _, ok := stored[second]; !ok { // a full store has one copy; the next open makes the other one
			all[first] = 0
		}
	}
	return top, all, nil
}

// newest reads the newest checkpoint that a head has named, or returns nil if there is none. It returns true if one has gone since they were
// listed: then there is a newer one, and the next in the list may be that of an old snapshot.
func (c *checker) newest(ctx context.Context, stored map[format.Name]int64) (top *format.Checkpoint, gone bool, err error) {
	var all []format.Name
	var lost format.Number
	for n := range stored {
		second := n
		second.Kind = format.KindCopy
		if _, committed := stored[second]; n.Kind == format.KindCopy || n.Kind == format.KindCheckpoint && (committed || n.Number.String() == c.recorded) {
			all = append(all, n)
		}
	}
	slices.SortFunc(all, func(a, b format.Name) int {
		return cmp.Or(cmp.Compare(b.Epoch, a.Epoch), cmp.Compare(b.Number.Number, a.Number.Number), cmp.Compare(a.Kind, b.Kind))
	})
	for _, n := range all {
		b := make([]byte, stored[n])
		if err := c.try(ctx, func() error { return c.store.Get(ctx, n.String(), 0, b) }); err != nil {
			if isLost(err) {
				if isMissing(err) {
					lost = n.Number
				}
				continue
			}
			return nil, false, err
		}
		n.Kind = format.KindCheckpoint
		if top, err := format.DecodeCheckpoint(b, n); err == nil {
			c.top = n.Number
			return top, lost.Number > 0 && lost != n.Number, nil
		} else if errors.Is(err, format.ErrVersion) {
			return nil, false, err
		}
	}
	return nil, lost.Number > 0, nil
}
