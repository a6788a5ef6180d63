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

// route is the copy that is asked for an object, and the copy for a hedge. Either may be nil.
type route struct{ first, second *member }

// gather implements [Store.Gather].
func (r *reader) gather(ctx context.Context, parts []*gather.Part) {
	routes, asked := map[format.Name]route{}, map[route][]*gather.Part{}
	for _, p := range parts {
		via, known := routes[p.Name]
		if !known {
			via = r.routeOf(ctx, p.Name)
			routes[p.Name] = via
		}
		if via.first != nil {
			asked[via] = append(asked[via], p)
		}
	}
	brief, cancel := context.WithTimeout(ctx, gatherTime)
	defer cancel()
	ask := func(via route) {
		if r.gatherBy(brief, via, asked[via]); brief.Err() != nil && ctx.Err() == nil {
			via.first.late.Store(new(time.Now()))
		}
	}
	var wg sync.WaitGroup
	for via := range asked {
		if len(asked) == 1 {
			ask(via)
		} else {
			wg.Go(func() { ask(via) })
		}
	}
	wg.Wait()
}

// gatherBy reads parts from the route's first copy, or from its second copy if the first is late.
func (r *reader) gatherBy(ctx context.Context, via route, parts []*gather.Part) {
	if via.second == nil {
		via.first.client.Gather(ctx, parts)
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
	outrun := r.gathers.of(size).race(ctx, func(ctx context.Context) bool { return from(ctx, via.first, parts) }, func(ctx context.Context) bool {
		for _, p := range parts {
			spare = append(spare, &gather.Part{Name: p.Name, Off: p.Off, P: make([]byte, len(p.P))})
		}
		return from(ctx, via.second, spare)
	})
	if outrun {
		via.first.outrun.Store(new(time.Now()))
		for i, p := range parts {
			copy(p.P, spare[i].P)
			p.Done = true
		}
	}
}

// routeOf returns the best copies for an object. It returns none if the best copy is on this host, does not answer, or was late.
func (r *reader) routeOf(ctx context.Context, n format.Name) route {
	all, _ := r.registry.sources(n)
	second := r.steer(ctx, n, all)
	if len(all) == 0 || all[0].folder.Load() != nil || !all[0].answers() {
		return route{}
	}
	if late := all[0].late.Load(); late != nil && time.Since(*late) < gatherPause {
		return route{}
	}
	return route{all[0], second}
}
