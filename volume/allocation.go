package volume

import (
	"context"
	"errors"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/layout"
)

const (
	allocationFirst = format.PageRefs      // blocks of the first lookup; many clients need no more
	allocationStep  = 32 * format.PageRefs // the most blocks in one lookup under state.mu
	allocationPages = 512                  // the most map pages (1 GiB) in one answer
)

// Allocation reports which parts of a range hold data. It calls f for each extent in order, until f
// returns false, and may stop before the end of the range. Holes read as zeroes. Damaged blocks
// count as data.
func (v *Volume) Allocation(ctx context.Context, off, n uint64, f func(n uint64, hole bool) bool) error {
	return v.allocation(background(ctx), off, n, f)
}

func (v *Volume) allocation(r *request, off, n uint64, f func(n uint64, hole bool) bool) error {
	size := v.Size()
	if r.snapshot != nil {
		size = r.snapshot.Size()
	}
	if err := checkRange(size, off, n); err != nil || n == 0 {
		return err
	}
	if err := v.log.AwaitQuorum(r); err != nil {
		return v.stopped(err)
	}
	a := allocation{v: v, visit: func(place, blocks uint64, hole bool) bool {
		from, end := max(off, place*block), min(off+n, (place+blocks)*block)
		return f(end-from, hole)
	}}
	place, end := off/block, (off+n+block-1)/block
	for step := uint64(allocationFirst); place < end && a.pages < allocationPages; step = min(2*step, allocationStep) {
		step = min(step, end-place)
		if goOn, err := a.look(r, place, step); err != nil || !goOn {
			return err
		}
		place += step
	}
	return nil
}

// allocation is the state of one allocation query.
type allocation struct {
	v     *Volume
	visit func(place, blocks uint64, hole bool) bool
	pages int // map pages visited so far
}

func (a *allocation) look(r *request, place, blocks uint64) (goOn bool, err error) {
	pieces, tree := []layout.Piece{{Place: place, Blocks: blocks}}, (*format.Checkpoint)(nil)
	if r.snapshot == nil {
		a.v.state.mu.Lock()
		pieces, tree = a.v.state.layout.Locate(nil, place, blocks)
		a.v.state.mu.Unlock()
		r.top = tree
	} else {
		r.top, tree = a.v.state.top(), r.snapshot.tree
	}
	top := r.top
	for _, p := range pieces {
		switch p.From {
		case layout.FromLog:
			goOn = a.visit(p.Place, p.Blocks, p.Log.Zero)
		case layout.FromStore:
			goOn = a.visit(p.Place, p.Blocks, p.Ref == format.Hole)
		case layout.FromMap:
			goOn, err = a.lookInMap(r, tree, p.Place, p.Blocks)
		}
		if errors.Is(err, errMoved) { // nothing of this piece was visited
			goOn, err = a.look(r, p.Place, p.Blocks)
			r.top = top
		}
		if !goOn || err != nil {
			return false, err
		}
	}
	return true, nil
}

// lookInMap visits blocks that only the map knows.
func (a *allocation) lookInMap(r *request, top *format.Checkpoint, place, blocks uint64) (goOn bool, err error) {
	first, last := place/format.PageRefs, (place+blocks-1)/format.PageRefs
	refs := top.Pages[first : last+1]
	pages, err := a.v.reader.pagesOrLost(r, refs)
	if err != nil {
		return false, err
	}
	for i, end := 0, place+blocks; place < end; i++ {
		n := min(end, (place/format.PageRefs+1)*format.PageRefs) - place
		if refs[i] == format.Hole {
			if !a.visit(place, n, true) {
				return false, nil
			}
			place += n
			continue
		}
		a.pages++
		for ; n > 0; n, place = n-1, place+1 {
			if !a.visit(place, 1, pages[i][place%format.PageRefs] == format.Hole) {
				return false, nil
			}
		}
	}
	return true, nil
}
