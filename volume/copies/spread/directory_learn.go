package spread

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/gravenio/graven/volume/copies/mirror"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// learn takes an answer of the control plane. The caller has the turn.
func (d *directory) learn(ctx context.Context, state *mirror.State) {
	d.mu.Lock()
	d.state, d.at = state, time.Now()
	creating := d.creating
	d.mu.Unlock()
	if d.store.ctx.Err() != nil {
		return
	}
	listed := map[*part]bool{}
	for i := range state.Parts {
		r := &state.Parts[i]
		if r.Pending || r.ID == creating {
			continue
		}
		f := d.familyFor(r.Volume)
		p := f.find(r.ID)
		if p == nil {
			p = f.newPart(r.ID, stateOf(state, r.Volume, r.ID))
			f.add(p)
		}
		listed[p] = true
		p.follow(ctx, r)
	}
	someLocal := false
	for _, f := range d.all() {
		copies := firstCopies(state, f)
		for _, p := range f.all()[1:] {
			if !listed[p] && !f.isMaintained() && (len(copies) == 0 || anyComplete(copies)) { // it was given up, or the clone was flattened
				f.drop(p)
			}
		}
		someLocal = f.countLocal() || someLocal
	}
	d.someLocal.Store(someLocal)
}

// familyFor returns the parts of a volume. The caller has the turn.
func (d *directory) familyFor(volume format.ID) *family {
	if f := d.family(volume); f != nil {
		return f
	}
	f, all := newFamily(d.store, volume), maps.Clone(d.all())
	f.add(&part{Store: d.store.first, family: f, slot: f.index.newSlot()})
	all[volume] = f
	d.families.Store(&all)
	return f
}

func firstCopies(state *mirror.State, f *family) []mirror.Copy {
	if f == f.store.own {
		return state.Copies
	}
	return slices.DeleteFunc(slices.Clone(state.Origins), func(c mirror.Copy) bool { return c.Volume != f.volume })
}

func anyComplete(copies []mirror.Copy) bool {
	return slices.ContainsFunc(copies, func(c mirror.Copy) bool { return c.Complete })
}

// stateOf returns what an answer says about a further part; nil if it lacks that part.
func stateOf(state *mirror.State, volume format.ID, id string) *mirror.State {
	for i := range state.Parts {
		if p := &state.Parts[i]; p.ID == id && p.Volume == volume {
			return &mirror.State{Number: p.Number, Wanted: state.Wanted, MinCopies: state.MinCopies, Copies: p.Copies, NoDisk: state.NoDisk, Grant: p.Grant}
		}
	}
	return nil
}

// version changes whenever a volume's parts or their copies do.
func (d *directory) version(volume format.ID) uint64 {
	if f := d.family(volume); f != nil {
		return f.version.Load()
	}
	return 0
}

// confirm returns nil if the parts of this version are all that the volume has, so that their answers are final. If they have
// changed, the error is [objects.ErrLeft].
func (d *directory) confirm(ctx context.Context, volume format.ID, version uint64) error {
	if f := d.family(volume); f != nil && (f != d.store.own || !d.open.Load()) { // the first part confirms an origin with one part
		if err := d.store.first.Reload(ctx); err != nil {
			return err
		}
		if state, _ := d.newest(); !anyComplete(firstCopies(state, f)) {
			return errUnlisted
		}
	}
	if d.version(volume) != version {
		return objects.ErrLeft
	}
	return nil
}
