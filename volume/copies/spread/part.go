package spread

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/gravenio/graven/internal/volumes/partid"
	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/copies/mirror"
	"github.com/gravenio/graven/volume/copies/parts"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/needs"
	"github.com/gravenio/graven/volume/objects"
)

// part is one copy set of a volume. It is the [mirror.Control] and the [parts.Member] of its store.
type part struct {
	*mirror.Store
	family *family
	id     string
	slot   slot

	begun  atomic.Bool // begin was called
	ready  atomic.Bool // and has succeeded
	listed atomic.Bool // the index has the objects of a complete copy
	named  atomic.Pointer[[]format.ID]

	verifying atomic.Bool // daemons are being asked to verify suspect objects

	record *mirror.Part // as last registered; guarded by the directory's turn

	// The family's lock guards these.
	surveying   bool
	surveyEnded time.Time
}

// begin has the part's copies maintained.
func (p *part) begin(ctx context.Context, isNew bool) error {
	s := p.family.store
	p.begun.Store(true)
	p.named.Store(nil)
	if source := s.source.Load(); source != nil && p.id != partid.First {
		p.Measure(*source)
	}
	h := s.hooks.Load()
	err := p.Begin(ctx, h.named[p.id], isNew, h.renamed, h.sweep)
	p.ready.Store(err == nil)
	return err
}

// follow passes a new record on to the part's store. The caller has the directory's turn.
func (p *part) follow(ctx context.Context, r *mirror.Part) {
	s, before := p.family.store, p.record
	changed := before != nil && (before.Number != r.Number || !slices.EqualFunc(before.Copies, r.Copies, func(a, b mirror.Copy) bool {
		return a.ID == b.ID && a.Complete == b.Complete && a.Condition == b.Condition
	}))
	switch p.record = r; {
	case !p.family.isMaintained():
		if _ = p.Reload(context.WithoutCancel(ctx)); changed { // it gets this record, without a request
			p.family.version.Add(1)
		}
	case s.directory.open.Load() && !p.begun.Swap(true): // a request of an earlier attempt has arrived late
		s.background(func() { _ = p.begin(s.ctx, false) }) // until then, it takes no objects
	case changed:
		p.Poll()
	}
}

// Change implements [mirror.Control].
func (p *part) Change(ctx context.Context, c mirror.Change) (state *mirror.State, err error) {
	d := p.family.store.directory
	switch {
	case p.id == partid.First:
		return d.changeFirst(ctx, c)
	case !p.family.isMaintained():
		state, _ = d.newest()
	case c.IsEmpty():
		state, err = d.request(ctx, c, !c.Fresh)
	default:
		c.Part = p.id
		state, err = d.request(ctx, c, false)
	}
	if err != nil {
		return nil, err
	}
	if p.family.isMaintained() && !anyComplete(state.Copies) && p.family.store.first.Settled() { // etcd was restored
		p.family.store.first.Poll()
	}
	if state = stateOf(state, p.family.volume, p.id); state == nil {
		return nil, errUnlisted
	}
	return state, nil
}

// Listed implements [parts.Member].
func (p *part) Listed(names map[format.Name]int64, complete bool) (news bool) {
	for n, size := range names {
		news = p.saw(n, size) || news
	}
	news = news && p.listed.Load() && p.family.isSpread()
	if complete {
		p.listed.Store(true)
	}
	p.family.notify()
	return news
}

func (p *part) saw(n format.Name, size int64) (isNew bool) {
	return parts.IsData(n) && p.family.index.note(n, entry{p.slot, uint32(size), true})
}

// Claims implements [parts.Member].
func (p *part) Claims(n format.Name) bool {
	isFirst := p.id == partid.First
	if !parts.IsData(n) || !p.family.isSpread() {
		return isFirst
	}
	here, anywhere := p.family.index.seen(n, p.slot)
	return here || isFirst && !anywhere && len(p.family.unlisted()) == 0
}

// Needs implements [parts.Member].
func (p *part) Needs(ctx context.Context) (*needs.Set, error) {
	if p.id == partid.First && p.family.isSpread() {
		p.family.survey(ctx, func() bool { return false })
	}
	all, err := p.family.store.first.VolumeNeeds(ctx)
	if all == nil {
		return nil, err
	}
	return &needs.Set{
		All: func(yield func(format.Name, int64) bool) {
			for n, least := range all.All {
				if p.Claims(n) && !yield(n, least) {
					return
				}
			}
		},
		Keeps: func(n format.Name) bool {
			return all.Keeps(n) && (p.Claims(n) || slices.Contains(p.family.holders(n, true), p))
		},
		MendStage: all.MendStage,
	}, nil
}

// MayShrink implements [parts.Member].
func (p *part) MayShrink(ctx context.Context) bool {
	if !p.family.isSpread() || p.Survey(ctx) {
		return true
	}
	p.family.survey(ctx, func() bool { return false })
	all, err := p.family.store.first.VolumeNeeds(ctx)
	if all == nil {
		return err == nil
	}
	for n := range all.All {
		if _, anywhere := p.family.index.seen(n, p.slot); parts.IsData(n) && !anywhere {
			return false
		}
	}
	return true
}

// Elsewhere implements [parts.Member].
func (p *part) Elsewhere(ctx context.Context, n format.Name) ([]byte, error) {
	failed := objects.ErrNotExist
	for _, other := range p.family.all() {
		if other == p || !parts.IsData(n) {
			continue
		}
		switch b, err := other.Tail(ctx, n.String(), copies.MaxObject); {
		case err == nil && format.IsAsBuilt(b, n):
			if other.saw(n, int64(len(b))); !p.Claims(n) {
				return nil, fmt.Errorf("it was found in part %s", other.id)
			}
			return b, nil
		case err != nil && !isFinal(err):
			failed = err
		}
	}
	return nil, failed
}

// Fill implements [parts.Member].
func (p *part) Fill(ctx context.Context, disk format.ID, intact int) (*rate.Limiter, func(), error) {
	return p.family.store.fills.await(ctx, disk, intact)
}
