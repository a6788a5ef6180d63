package mirror

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/gather"
)

// A copy that has not answered a gathered read within gatherTime gets none for gatherPause.
const (
	gatherTime  = soon / 2
	gatherPause = time.Minute
)

var _ gather.Store = (*Store)(nil)

// route is the copy that is asked for an object, and the copy for a hedge. Either may be nil.
type route struct{ first, second *member }

// Gather reads many ranges with one round trip to each copy. It asks the copy that Get would ask first, and only if that copy is on another host and
// answers. A late answer does not mark the copy as silent, because a disk may need long for so many ranges.
func (s *Store) Gather(ctx context.Context, parts []*gather.Part) {
	routes, asked := map[format.Name]route{}, map[route][]*gather.Part{}
	for _, p := range parts {
		r, known := routes[p.Name]
		if !known {
			r = s.routeOf(ctx, p.Name)
			routes[p.Name] = r
		}
		if r.first != nil {
			asked[r] = append(asked[r], p)
		}
	}
	brief, cancel := context.WithTimeout(ctx, gatherTime)
	defer cancel()
	ask := func(r route) {
		if s.gatherBy(brief, r, asked[r]); brief.Err() != nil && ctx.Err() == nil {
			r.first.late.Store(new(time.Now()))
		}
	}
	var wg sync.WaitGroup
	for r := range asked {
		if len(asked) == 1 {
			ask(r)
		} else {
			wg.Go(func() { ask(r) })
		}
	}
	wg.Wait()
}

// GathersAll reports whether all copies of the volume and of its origins are on other hosts.
func (s *Store) GathersAll() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	isHere := func(m *member) bool { return m.folder.Load() != nil }
	for _, m := range s.members {
		if isHere(m) {
			return false
		}
	}
	return !slices.ContainsFunc(s.origins, isHere)
}

// gatherBy reads parts from the route's first copy, or from its second copy if the first is late.
func (s *Store) gatherBy(ctx context.Context, r route, parts []*gather.Part) {
	if r.second == nil {
		r.first.client.Gather(ctx, parts)
		return
	}
	from := func(ctx context.Context, m *member, parts []*gather.Part) bool {
		m.client.Gather(ctx, parts)
		return !slices.ContainsFunc(parts, func(p *gather.Part) bool { return !p.Done })
	}
	size := 0
	for _, p := range parts {
		size += len(p.P)
	}
	var spare []*gather.Part
	outrun := s.gathers.of(size).race(ctx, func(ctx context.Context) bool { return from(ctx, r.first, parts) }, func(ctx context.Context) bool {
		for _, p := range parts {
			spare = append(spare, &gather.Part{Name: p.Name, Off: p.Off, P: make([]byte, len(p.P))})
		}
		return from(ctx, r.second, spare)
	})
	if outrun {
		r.first.outrun.Store(new(time.Now()))
		for i, p := range parts {
			copy(p.P, spare[i].P)
			p.Done = true
		}
	}
}

// routeOf returns the best copies for an object. It returns none if the best copy is on this host, does not answer, or was late.
func (s *Store) routeOf(ctx context.Context, n format.Name) route {
	all, _ := s.sources(n)
	second := s.steer(ctx, n, all)
	if len(all) == 0 || all[0].folder.Load() != nil || !all[0].answers() {
		return route{}
	}
	if late := all[0].late.Load(); late != nil && time.Since(*late) < gatherPause {
		return route{}
	}
	return route{all[0], second}
}
