package mirror

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects/gather"
)

// A copy that has not answered a gathered read within gatherTime gets none for gatherPause.
const (
	gatherTime  = soon / 2
	gatherPause = time.Minute
)

// route is the copy that is asked for an object, and the copy for a hedge. Either may be nil. If the best copy is
// on this host, both are, and near may be that copy.
type route struct {
	first, second *member
	near          *local
}

// batch is the ranges that one round trip reads.
type batch struct {
	via   *member
	parts []*gather.Part
}

// include adds a range to the batch whose lines reach a copy.
func include(all []batch, m *member, p *gather.Part) []batch {
	i := slices.IndexFunc(all, func(b batch) bool { return b.via.client.SharesLines(m.client) })
	if i < 0 {
		i, all = len(all), append(all, batch{via: m})
	}
	p.Copy, all[i].parts = m.id, append(all[i].parts, p)
	return all
}

// read reports whether all ranges were read.
func (b batch) read(ctx context.Context) bool {
	b.via.client.Gather(ctx, b.parts)
	return !slices.ContainsFunc(b.parts, func(p *gather.Part) bool { return !p.Done })
}

// gather implements [Store.GatherFrom].
func (r *reader) gather(ctx context.Context, parts []*gather.Part, routeOf func(format.Name) route) {
	routes := map[format.Name]route{}
	var asked []batch
	var near map[*local][]*gather.Part
	for _, p := range parts {
		via, known := routes[p.Name]
		if !known {
			via = routeOf(p.Name)
			routes[p.Name] = via
		}
		if via.first != nil {
			asked = include(asked, via.first, p)
		} else if via.near != nil && p.Direct {
			if near == nil {
				near = map[*local][]*gather.Part{}
			}
			near[via.near] = append(near[via.near], p)
		}
	}
	for disk, own := range near {
		disk.Gather(ctx, own)
	}
	brief, cancel := context.WithTimeout(ctx, gatherTime)
	defer cancel()
	ask := func(b batch) {
		if r.gatherBy(brief, b, routes); brief.Err() != nil && ctx.Err() == nil {
			for _, p := range b.parts {
				routes[p.Name].first.late.Store(new(time.Now()))
			}
		}
	}
	var wg sync.WaitGroup
	for i, b := range asked {
		if i == len(asked)-1 {
			ask(b)
		} else {
			wg.Go(func() { ask(b) })
		}
	}
	wg.Wait()
}

// gatherOne is a gather of one range, and reports whether it has read the range.
func (r *reader) gatherOne(ctx context.Context, text string, off int64, p []byte) bool {
	n, ok := format.ParseName(text)
	if !ok {
		return false
	}
	part := &gather.Part{Name: n, Off: off, P: p}
	r.gather(ctx, []*gather.Part{part}, func(n format.Name) route { return r.routeOf(ctx, n) })
	return part.Done
}

// gatherBy reads a batch, or reads its ranges from their second copies if it is late.
func (r *reader) gatherBy(ctx context.Context, b batch, routes map[format.Name]route) {
	size := 0
	for _, p := range b.parts {
		if size += len(p.P); routes[p.Name].second == nil {
			b.read(ctx)
			return
		}
	}
	var spare []*gather.Part
	outrun := r.gathers.of(size).race(ctx, b.read, func(ctx context.Context) bool {
		var hedges []batch
		for i, p := range b.parts {
			spare = append(spare, &gather.Part{Name: p.Name, Off: p.Off, P: make([]byte, len(p.P))})
			hedges = include(hedges, routes[p.Name].second, spare[i])
		}
		return !slices.ContainsFunc(hedges, func(h batch) bool { return !h.read(ctx) })
	})
	if outrun {
		for i, p := range b.parts {
			routes[p.Name].first.outrun.Store(new(time.Now()))
			copy(p.P, spare[i].P)
			p.Done = true
		}
	}
}

// routeOf returns the best copies for an object. It returns none if the best copy does not answer, and leaves out a
// copy that was late.
func (r *reader) routeOf(ctx context.Context, n format.Name) route {
	all, _ := r.registry.sources(n)
	second := r.steer(ctx, n, all)
	switch {
	case len(all) == 0 || !all[0].answers():
		return route{}
	case all[0].folder.Load() != nil:
		return route{near: all[0].folder.Load()}
	case !all[0].wasLate():
		return route{first: all[0], second: second}
	case second != nil && !second.wasLate():
		return route{first: second}
	}
	return route{}
}

func (m *member) wasLate() bool {
	late := m.late.Load()
	return late != nil && time.Since(*late) < gatherPause
}
