package spread

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/internal/volumes/partid"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/volume/copies/mirror"
	"github.com/gravenio/graven/volume/format"
)

var errUnlisted = errors.New("etcd was restored to an earlier state, and the volume's parts are not all known yet")

// directory follows the parts that the control plane has registered. Each answer lists all parts, so they share their polls.
type directory struct {
	store             *Store
	families          atomic.Pointer[map[format.ID]*family] // the volume, and the origins that have several parts
	spread, someLocal atomic.Bool                           // some volume has a further part; such a part has a copy on this host
	open              atomic.Bool                           // Begin has succeeded

	// Both have a capacity of 1. adding is taken first.
	adding chan struct{} // has an element while a part is created, which the list of known parts would miss
	turn   chan struct{} // has an element during a request, so that no older answer follows

	mu        sync.Mutex
	state     *mirror.State
	at        time.Time // when state was read; zero if a change may have been made since
	creating  string
	abandoned []string
}

func newDirectory(s *Store) *directory {
	d := &directory{store: s, adding: make(chan struct{}, 1), turn: make(chan struct{}, 1)}
	d.families.Store(&map[format.ID]*family{s.opts.Volume: s.own})
	return d
}

func (d *directory) all() map[format.ID]*family { return *d.families.Load() }

// family returns nil for an origin with one part.
func (d *directory) family(volume format.ID) *family { return d.all()[volume] }

func holding(ctx context.Context, lock chan struct{}, f func() error) error {
	select {
	case lock <- struct{}{}:
		defer func() { <-lock }()
		return f()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (d *directory) inTurn(ctx context.Context, f func() error) error { return holding(ctx, d.turn, f) }

// newest returns the last answer, and whether it is recent enough for a poll.
func (d *directory) newest() (_ *mirror.State, recent bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.state, !d.at.IsZero() && time.Since(d.at) < d.store.opts.Every/2
}

// request sends a change, or with poll returns a recent answer.
func (d *directory) request(ctx context.Context, c mirror.Change, poll bool) (state *mirror.State, err error) {
	err = d.inTurn(ctx, func() error {
		var recent bool
		if state, recent = d.newest(); recent && poll {
			return nil
		}
		if state, err = d.store.opts.Control.Change(ctx, c); err == nil {
			d.learn(ctx, state)
			return nil
		}
		d.mu.Lock()
		defer d.mu.Unlock()
		d.at = time.Time{}
		return err
	})
	return state, err
}

// changeFirst is [mirror.Control.Change] for the first part.
func (d *directory) changeFirst(ctx context.Context, c mirror.Change) (*mirror.State, error) {
	if len(c.Complete) > 0 {
		if err := holding(ctx, d.adding, func() error { c.Parts = d.known(); return nil }); err != nil {
			return nil, err
		}
		c.Discover = d.store.hooks.Load().noLog && !d.open.Load()
	}
	return d.request(ctx, c, false)
}

// known returns the further parts that the log names, or that this gateway uses.
func (d *directory) known() []string {
	ids := slices.Collect(maps.Keys(d.store.hooks.Load().named))
	for _, p := range d.store.own.all() {
		ids = append(ids, p.id)
	}
	slices.Sort(ids)
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.DeleteFunc(slices.Compact(ids), func(id string) bool { return id == partid.First || slices.Contains(d.abandoned, id) })
}

// registerKnown waits until each known part is registered. An interrupted recovery may have given up a part that the log still names.
func (d *directory) registerKnown(ctx context.Context) error {
	for len(d.known()) >= len(d.store.own.all()) {
		state, err := d.request(ctx, mirror.Change{}, true)
		if err == nil {
			_, err = d.request(ctx, mirror.Change{Number: state.Number, Parts: d.known()}, false)
		}
		if wait.Sleep(ctx, time.Second) != nil {
			return errors.Join(errUnlisted, err, context.Cause(ctx))
		}
	}
	return nil
}

// discover registers the parts that an earlier recovery has missed or given up, if their disks have returned.
func (d *directory) discover(ctx context.Context) error {
	for {
		state, err := d.request(ctx, mirror.Change{}, false)
		if err != nil {
			return err
		}
		if _, err = d.request(ctx, mirror.Change{Number: state.Number, Discover: true}, false); !errors.Is(err, mirror.ErrChanged) {
			return err
		}
		if wait.Sleep(ctx, time.Second) != nil {
			return errors.Join(err, context.Cause(ctx))
		}
	}
}

// create adds a part. The error says why the volume gets none.
func (d *directory) create(ctx context.Context, fullDisks []format.ID) error {
	s, id := d.store, partid.New()
	return holding(ctx, d.adding, func() error {
		d.setCreating(id)
		defer d.setCreating("")
		state, err := d.request(ctx, mirror.Change{Part: id, Create: true, FullDisks: fullDisks, Parts: d.known()}, false)
		if err != nil {
			return err
		}
		placed := stateOf(state, s.opts.Volume, id)
		if placed == nil {
			return errors.New(cmp.Or(state.NoDisk, "the API server has placed no new part"))
		}
		p := s.own.newPart(id, placed)
		if err := p.begin(ctx, true); err != nil {
			return errors.Join(err, p.Close())
		}
		s.own.add(p)
		s.hooks.Load().renamed()
		return nil
	})
}

func (d *directory) setCreating(id string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.creating = id
}

// abandon gives up a part of which no copy can be read, if the operator agrees.
func (d *directory) abandon(ctx context.Context, p *part) error {
	state, err := p.Change(ctx, mirror.Change{})
	if err == nil {
		err = d.store.opts.GiveUp(ctx, state.Copies)
	}
	if err == nil {
		_, err = d.request(ctx, mirror.Change{Part: p.id, Number: state.Number, Abandon: true}, false)
	}
	if err != nil {
		return err
	}
	d.mu.Lock()
	d.abandoned = append(d.abandoned, p.id)
	d.mu.Unlock()
	p.family.drop(p)
	return nil
}
