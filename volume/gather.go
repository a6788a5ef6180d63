package volume

import (
	"time"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/layout"
	"github.com/gravenio/graven/volume/objects"
	"github.com/gravenio/graven/volume/objects/gather"
)

// gathered is a run that is read together with others.
type gathered struct {
	run
	object layout.Object
	front  *front // nil while it is not known
	source source
	part   gather.Part
}

// gatherRuns reads the short runs at once, if the store can do that. It returns the runs
// that it has not read or could not verify. readRun finds out what is wrong with those.
func (rd *reader) gatherRuns(r *request, runs []run) (left []run) {
	store, ok := rd.store.backend.(gather.Store)
	if !ok || len(runs) < 2 && !r.oneTrip {
		return runs
	}
	defer r.measure(stored, time.Now())
	all := make([]gathered, 0, len(runs))
	for _, c := range runs {
		if o, err := rd.state.objectOf(r, c.ref); err == nil && o.HasFront() && len(c.p) < minStreamed {
			all = append(all, gathered{run: c, object: o})
		} else {
			left = append(left, c)
		}
	}
	rd.gatherFronts(r, store, all)
	parts := make([]*gather.Part, 0, len(all))
	for i := range all {
		if g := &all[i]; rd.locate(g) {
			g.part.Direct = r.window && rd.bypassesCache(g.object)
			parts = append(parts, &g.part)
		}
	}
	if len(parts) > 0 {
		store.Gather(r, parts)
	}
	for i := range all {
		g := &all[i]
		if g.part.Done && rd.accept(&g.run, g.object.Name, &g.source) == nil {
			rd.store.health.found(g.object.String(), g.part.Off, int64(len(g.part.P)))
		} else {
			left = append(left, g.run)
		}
		rd.release(&g.source)
	}
	return left
}

// gatherWindow is gatherRuns for a window, whose short runs may bypass the page cache. While the store takes none of
// them, such as cached ones, only a sample of the windows asks it.
func (rd *reader) gatherWindow(r *request, runs []run) (left []run, hasAsked bool) {
	const patience, sample = 4, 8
	if n := rd.ungathered.Add(1); n > patience && n%sample != 0 {
		return runs, false
	}
	if left = rd.gatherRuns(r, runs); len(left) < len(runs) {
		rd.ungathered.Store(0)
	}
	return left, true
}

// gatherFronts sets the checksums of the runs' objects, as far as the cache or one round trip has
// them.
func (rd *reader) gatherFronts(r *request, store gather.Store, all []gathered) {
	var parts []*gather.Part
	asked := map[format.Name]*gather.Part{}
	for i := range all {
		g, o := &all[i], &all[i].object
		if g.front, _ = rd.fronts.Get(o.Name); g.front == nil && asked[o.Name] == nil {
			asked[o.Name] = &gather.Part{Name: o.Name, P: make([]byte, format.FrontSize(o.Version, o.Kind, o.Blocks))}
			asked[o.Name].Direct = r.window && rd.bypassesCache(*o)
			parts = append(parts, asked[o.Name])
		}
	}
	if len(parts) == 0 {
		return
	}
	store.Gather(r, parts)
	for _, p := range parts {
		if p.Direct && !p.Done { // the page cache may have it
			p.Done = objects.Fetch(rd.store.backend, p.Name.String(), 0, p.P) == objects.Done
		}
	}
	decoded := map[format.Name]*front{}
	for i := range all {
		g, o := &all[i], &all[i].object
		if g.front != nil || !asked[o.Name].Done {
			continue
		}
		if decoded[o.Name] == nil {
			decoded[o.Name] = decodeFront(asked[o.Name].P, *o)
			rd.fronts.Add(o.Name, decoded[o.Name])
		}
		g.front = decoded[o.Name]
	}
}

// locate finds the run in its object, and reports whether it could.
func (rd *reader) locate(g *gathered) bool {
	if g.front == nil {
		return false
	}
	index, found := g.front.Find(g.ref, g.blocks())
	if found {
		g.source, found = rd.sourceOf(&g.object, g.front.Front, index, g.blocks(), g.p)
	}
	if found {
		g.part = gather.Part{Name: g.object.Name, Off: g.source.off, P: g.source.p}
	}
	return found
}
