package spread

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/internal/volumes/headroom"
	"github.com/gravenio/graven/internal/volumes/partid"
	"github.com/gravenio/graven/volume/copies/parts"
	"github.com/gravenio/graven/volume/format"
)

const (
	// maxOpen is how many parts of a large volume take objects in turn.
	maxOpen = 4
	// leastRoom is how much room beyond the reserve a part needs to count as open.
	leastRoom = 8 << 20
	// refusalTurns times Options.Every is the pause after the volume got no new part.
	refusalTurns = 2
)

// grower chooses the part for an object, and adds parts.
type grower struct {
	store *Store
	turn  atomic.Uint64

	mu      sync.Mutex
	adding  chan struct{} // closed when the running attempt has ended; nil if none runs
	refused time.Time
	why     string
	full    int // how many disks were full in the last attempt
}

// candidate is a part that may take objects.
type candidate struct {
	*part
	parts.Load
	left, target int64 // bytes
}

// hasRoom is false for a degraded part of half a disk, which must still fit below another disk's fill limit.
func (c *candidate) hasRoom() bool {
	stored := uint64(c.target - c.left)
	return c.Size == 0 || c.Free >= headroom.Of(c.Size)+leastRoom && (c.Healthy || stored < c.Size/2)
}

// rank is lowest for the best part. The target size is soft.
func (c *candidate) rank() (n int) {
	for _, good := range []bool{c.Usable, c.hasRoom(), c.Healthy, c.left > 0, c.Local || c.left <= 0} {
		if n *= 2; !good {
			n++
		}
	}
	return n
}

// candidates returns the parts, the best first. Among equals, the open parts take turns, and otherwise the smallest comes first.
func (g *grower) candidates(ctx context.Context) (all []candidate) {
	members := g.store.own.all()
	state, _ := g.store.directory.newest()
	sizes, stored := g.store.own.index.sizes()
	for i, p := range members {
		if i == 0 || p.ready.Load() {
			c := candidate{part: p, Load: p.LoadFor(ctx)}
			c.target = cmp.Or(state.PartBytes, partid.TargetBytes(stored, cmp.Or(int64(c.Smallest), math.MaxInt64)))
			c.left = c.target - sizes[p.slot]
			all = append(all, c)
		}
	}
	slices.SortStableFunc(all, func(a, b candidate) int {
		return cmp.Or(a.rank()-b.rank(), cmp.Compare(min(0, b.left), min(0, a.left)))
	})
	open := 1
	for open < min(maxOpen, len(all)) && all[open].rank() == all[0].rank() && all[open].left > 0 {
		open++
	}
	i := g.turn.Add(1) % uint64(open)
	all[0], all[i] = all[i], all[0]
	return all
}

// isShort reports whether the volume needs another part soon. A volume with one part gets none because of an outage.
func isShort(all []candidate) bool {
	open := 0
	for i := range all {
		if c := &all[i]; c.hasRoom() && c.left > c.target/4 && (c.Healthy || len(all) == 1) {
			open++
		}
	}
	return open < min(maxOpen, 1+len(all)/4) && len(all) < partid.MaxParts
}

// choose returns the part for an object of n bytes, or nil if no part is better than those that have failed. If all parts are
// full, it waits for a new part. Without one, it returns a full part, whose copies may then move to other disks.
func (g *grower) choose(ctx context.Context, n int, failed []*part) *part {
	for waited := false; ; waited = true {
		all := g.candidates(ctx)
		i := slices.IndexFunc(all, func(c candidate) bool { return c.Usable && !slices.Contains(failed, c.part) && c.Fits(ctx, n) })
		var added <-chan struct{}
		if i < 0 {
			all = g.candidates(ctx) // Fits has asked the disks
		}
		if isShort(all) {
			added = g.grow(all)
		}
		switch {
		case i >= 0:
			return all[i].part
		case added != nil && !waited:
			select {
			case <-added:
			case <-ctx.Done():
			}
		case len(failed) > 0:
			return nil
		default: // an outage must not look like a full store
			return slices.MaxFunc(all, func(a, b candidate) int { return cmp.Compare(a.Free, b.Free) }).part
		}
	}
}

// forStage is choose for a guest that waits: it returns nil unless the best part is healthy and has room.
func (g *grower) forStage(ctx context.Context) *part {
	all := g.candidates(ctx)
	if isShort(all) {
		g.grow(all)
	}
	if !all[0].Healthy || !all[0].hasRoom() {
		return nil
	}
	return all[0].part
}

// grow adds a part in the background. The result is closed when that has ended; nil if it was refused lately.
func (g *grower) grow(all []candidate) <-chan struct{} {
	s := g.store
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.adding != nil || !s.directory.open.Load() {
		return g.adding
	}
	full := map[format.ID]bool{}
	for i := range all {
		if !all[i].hasRoom() {
			full[all[i].Fullest] = true
		}
	}
	// During an outage, the volume gets a part with fewer copies only when its last part has no room.
	if len(full) <= g.full && !g.refused.IsZero() && time.Since(g.refused) < refusalTurns*s.opts.Every {
		return nil
	}
	if s.background(func() { g.add(slices.Collect(maps.Keys(full))) }) {
		g.adding, g.full = make(chan struct{}), len(full)
	}
	return g.adding
}

func (g *grower) add(fullDisks []format.ID) {
	s := g.store
	ctx, cancel := context.WithTimeout(s.ctx, 3*s.opts.Patience)
	defer cancel()
	err := s.directory.create(ctx, fullDisks)
	g.mu.Lock()
	defer g.mu.Unlock()
	close(g.adding)
	if g.adding = nil; err == nil {
		s.opts.Logger.Info("the volume has a new part", "parts", len(s.own.all()))
		if added := s.own.all(); !added[len(added)-1].Load().Healthy { // the next part might get the same unreachable disk
			g.refused = time.Now()
		}
		return
	}
	if g.refused = time.Now(); g.why != err.Error() && s.ctx.Err() == nil {
		g.why = err.Error()
		s.opts.Logger.Info("the volume gets no further part, so its parts grow larger", "why", err)
	}
}
