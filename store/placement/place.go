package placement

import (
	"math/rand/v2"
	"slices"
)

const (
	// candidates is how many daemons are drawn for each replica; the least filled one wins.
	candidates = 3
	// maxMisses is how many consecutive draws may hit daemons that the request excludes. Then
	// the picker lists all eligible daemons and draws from them.
	maxMisses = 64
	// maxFuller is by how much of its capacity a preferred daemon may be fuller than the one that
	// would be chosen otherwise.
	maxFuller = 0.1
)

// Place chooses daemons for the request. The error is a *RequestError if the request is
// invalid, or a *NoPlacementError.
func (x *Index) Place(r Request, seed uint64) ([]string, error) {
	x.mu.RLock()
	defer x.mu.RUnlock()
	r = x.complete(r)
	if err := r.validate(); err != nil {
		return nil, err
	}
	if len(x.avoided) > 0 {
		narrower := r
		narrower.Exclude = slices.Concat(r.Exclude, x.avoided)
		if ids, err := x.place(narrower, seed); err == nil {
			return ids, nil
		}
	}
	return x.place(r, seed)
}

func (x *Index) place(r Request, seed uint64) ([]string, error) {
	p := picker{
		index: x,
		req:   &r,
		rnd:   rand.New(rand.NewPCG(seed, 0x67726176656e)),
		taken: x.taken(&r),
	}
	chosen := make([]string, 0, r.Replicas)
	for range r.Replicas {
		s, ok := p.next()
		if !ok {
			return nil, x.explain(&r)
		}
		s = p.orPreferred(s)
		d := &x.daemons[s]
		dom, _ := domainOf(d, r.FailureDomain)
		p.taken = append(p.taken, dom)
		chosen = append(chosen, d.ID)
	}
	return rotate(chosen, p.rnd.IntN(len(chosen))), nil
}

// taken returns the failure domains of the request's Beside daemons. It skips a daemon that is
// unknown or has no such domain; such a daemon is not eligible, so it can't be chosen again.
func (x *Index) taken(r *Request) []domain {
	taken := make([]domain, 0, r.Replicas+len(r.Beside))
	for _, id := range r.Beside {
		if s, known := x.slot[id]; known {
			if dom, ok := domainOf(&x.daemons[s], r.FailureDomain); ok {
				taken = append(taken, dom)
			}
		}
	}
	return taken
}

// Place is like Index.Place, for a list of daemons.
func Place(daemons []Daemon, r Request, seed uint64) ([]string, error) {
	x := NewIndex()
	for _, d := range daemons {
		x.Put(d)
	}
	return x.Place(r, seed)
}

func rotate(ids []string, by int) []string {
	return append(slices.Clone(ids[by:]), ids[:by]...)
}

// picker chooses the daemons for one request, one after the other.
type picker struct {
	index *Index
	req   *Request
	rnd   *rand.Rand
	taken []domain

	// eligible has the slots of all eligible daemons; it is filled after too many misses.
	eligible []int
	listed   bool // eligible is filled
}

// next returns the slot of the next chosen daemon.
func (p *picker) next() (int, bool) {
	if !p.listed {
		if s, ok := p.drawFromIndex(); ok {
			return s, true
		}
		p.listed = true
		p.eligible = p.index.eligible(p.req)
	}
	return p.drawEligible()
}

// orPreferred returns the least filled preferred daemon, or s if there is none or it is much
// fuller. A daemon with less than half the free space of s takes part only in proportion to its
// space: new replicas are often empty, so a small daemon would stay the least filled and get all.
func (p *picker) orPreferred(s int) int {
	best := -1
	for _, id := range p.req.Prefer {
		if other, known := p.index.slot[id]; known && p.fits(other) && p.rnd.Uint64N(weight(p.index.daemons[s])) < 2*weight(p.index.daemons[other]) {
			best = p.lessFilled(best, other)
		}
	}
	if best < 0 || fill(&p.index.daemons[best]) > fill(&p.index.daemons[s])+maxFuller {
		return s
	}
	return best
}

// drawFromIndex draws from all daemons until enough candidates meet the request's rules. It
// gives up after maxMisses consecutive misses.
func (p *picker) drawFromIndex() (int, bool) {
	ws, total := p.index.classes(p.req)
	if total == 0 {
		return 0, false
	}
	best, found := -1, 0
	for missed := 0; found < candidates; {
		s := draw(ws, p.rnd.Uint64N(total))
		if !p.fits(s) {
			if missed++; missed == maxMisses {
				return 0, false
			}
			continue
		}
		found, missed = found+1, 0
		best = p.lessFilled(best, s)
	}
	return best, true
}

// draw returns the slot at a point of the summed weights.
func draw(ws []*fenwick, point uint64) int {
	for _, w := range ws {
		if point < w.total {
			return w.find(point)
		}
		point -= w.total
	}
	panic("placement: point is beyond the total weight")
}

// drawEligible draws from the eligible daemons.
func (p *picker) drawEligible() (int, bool) {
	p.eligible = slices.DeleteFunc(p.eligible, p.sharesDomain)
	var total uint64
	ends := make([]uint64, len(p.eligible))
	for i, s := range p.eligible {
		total += weight(p.index.daemons[s])
		ends[i] = total
	}
	if total == 0 {
		return 0, false
	}
	best := -1
	for range candidates {
		point := p.rnd.Uint64N(total)
		i, _ := slices.BinarySearch(ends, point+1)
		best = p.lessFilled(best, p.eligible[i])
	}
	return best, true
}

func (p *picker) fits(slot int) bool {
	return removedBy(&p.index.daemons[slot], p.req) == "" && !p.sharesDomain(slot)
}

func (p *picker) sharesDomain(slot int) bool {
	dom, _ := domainOf(&p.index.daemons[slot], p.req.FailureDomain)
	return slices.Contains(p.taken, dom)
}

// lessFilled returns the slot of the daemon that uses the smaller share of its capacity. a may
// be -1 for none, and wins ties.
func (p *picker) lessFilled(a, b int) int {
	if a < 0 {
		return b
	}
	if fill(&p.index.daemons[b]) < fill(&p.index.daemons[a]) {
		return b
	}
	return a
}

func fill(d *Daemon) float64 {
	if d.CapacityBytes <= 0 {
		return 1
	}
	return 1 - float64(d.FreeBytes)/float64(d.CapacityBytes) + d.FillBias
}
