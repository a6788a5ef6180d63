package volume

import (
	"context"
	"errors"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/layout"
)

const (
	allocationFirst = format.PageRefs      // blocks that are looked up first, since many clients want to know only the first part
	allocationStep  = 32 * format.PageRefs // later, and at most: the lock is held meanwhile
	allocationPages = 512                  // pages of the map, for 1 GiB, after which an answer ends
)

// Allocation tells which parts of a range hold data: it calls f for one after another, until f returns false. It may end before the range
// does. Holes read as zeroes. What is damaged counts as data.
func (v *Volume) Allocation(ctx context.Context, off, n uint64, f func(n uint64, hole bool) bool) error {
	return v.allocation(background(ctx), off, n, f)
}

func (v *Volume) allocation(r *request, off, n uint64, f func(n uint64, hole bool) bool) error {
	size := v.Size()
	if r.past != nil {
		size = r.past.Size()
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

// allocation looks blocks up.
type allocation struct {
	v     *Volume
	visit func(place, blocks uint64, hole bool) bool
	pages int // that were looked at
}

func (a *allocation) look(r *request, place, blocks uint64) (goOn bool, err error) {
	pieces, tree := []layout.Piece{{Place: place, Blocks: blocks}}, (*format.Checkpoint)(nil)
	if r.past == nil {
		a.v.state.mu.Lock()
		pieces, tree = a.v.state.layout.Locate(nil, place, blocks)
		a.v.state.mu.Unlock()
		r.top = tree
	} else {
		r.top, tree = a.v.state.top(), r.past.tree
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
