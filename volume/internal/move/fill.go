package move

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/time/rate"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/needs"
	"github.com/gravenio/graven/volume/internal/reserve"
	"github.com/gravenio/graven/volume/objects"
)

const (
	fills = 4 // objects that are copied at a time
	// maxObject is the size of the largest object, a checkpoint.
	maxObject = 192 << 20
	// slowestPause is the longest time between attempts.
	slowestPause = 10 * time.Second
)

// filling is the place to which the volume moves. Its fields are guarded by the store's lock.
type filling struct {
	*place
	cancel   context.CancelFunc
	done     chan struct{} // closed when nothing is copied any more
	wake     wait.Signal   // it lacks something
	compared bool
	lacks    map[format.Name]int64 // with their sizes
	late     bool                  // it does not take objects in time, so they are only copied

	copied int64 // bytes
	since  time.Time
}

// isReady reports whether the place has everything. The store's lock is held.
func (f *filling) isReady() bool {
	return f != nil && f.compared && len(f.lacks) == 0 && (f.copies == nil || len(f.copies.ToName()) > 0)
}

// MoveTo has the volume move to another place, or back to the present one. The store closes the place, also after an error.
func (s *Store) MoveTo(p Place) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	last := s.places[len(s.places)-1]
	switch {
	case p.ID == last.ID: // it is there, or on its way
		return p.Store.Close()
	case p.ID == s.current.Load().ID && !s.naming: // back to where it still is
		f := s.target
		f.cancel()
		s.places[0], s.places[1] = s.places[1], s.places[0]
		s.target, s.failed = nil, nil
		s.leave(f.place, f.done)
		return p.Store.Close()
	case len(s.places) > 1:
		return errors.Join(ErrMoving, p.Store.Close())
	}
	next := newPlace(p)
	s.places = append(s.places, next)
	s.moveTo(next)
	return nil
}

// moveTo begins to fill another place. The lock is held.
func (s *Store) moveTo(p *place) {
	ctx, cancel := context.WithCancel(s.ctx)
	f := &filling{
		place: p, cancel: cancel, done: make(chan struct{}), wake: wait.NewSignal(),
		lacks: map[format.Name]int64{},
	}
	s.target, s.failed = f, nil
	s.running.Go(func() {
		defer close(f.done)
		s.fill(ctx, f)
	})
}

// fill copies to a place what it lacks, until ctx ends.
func (s *Store) fill(ctx context.Context, f *filling) {
	if err := s.begin(ctx, f.place, nil, true); err != nil {
		return // only because ctx has ended
	}
	for pauses := wait.Backoff(time.Second, slowestPause); ; {
		err := s.fillOnce(ctx, f)
		if ctx.Err() != nil {
			return
		}
		opening := errors.Is(err, errOpening) // Measure wakes it
		if opening {
			err = nil
		}
		s.mu.Lock()
		if err != nil && s.failed == nil {
			s.log.Warn("the volume's move to another store is stalled; retrying", "to", f.ID, "err", err)
		}
		s.failed = err
		s.mu.Unlock()
		if err == nil {
			pauses.Reset()
			if !opening {
				s.hooks.Load().renamed()
			}
			select {
			case <-f.wake:
			case <-ctx.Done():
				return
			}
			continue
		}
		if wait.Sleep(ctx, pauses.NextBackOff()) != nil {
			return
		}
	}
}

// fillOnce returns when the place lacks nothing.
func (s *Store) fillOnce(ctx context.Context, f *filling) error {
	s.mu.Lock()
	compared, from := f.compared, s.current.Load()
	f.since, f.copied = time.Now(), 0
	s.mu.Unlock()
	if !compared {
		if err := s.compare(ctx, from, f); err != nil {
			return err
		}
	}
	limit := rate.NewLimiter(rate.Limit(s.opts.Rate), maxObject)
	for {
		s.mu.Lock()
		lacks := make([]format.Name, 0, len(f.lacks))
		for n := range f.lacks {
			lacks = append(lacks, n)
		}
		if f.late = f.late && len(lacks) > 0; len(lacks) == 0 {
			s.mu.Unlock()
			return nil
		}
		s.mu.Unlock()
		if err := s.copyAll(ctx, from, f, lacks, limit); err != nil {
			return err
		}
	}
}

// compare finds out what a place lacks. What is stored meanwhile is sent there, or noted.
func (s *Store) compare(ctx context.Context, from *place, f *filling) error {
	set, err := s.needed()
	if err != nil {
		return err
	}
	has, err := needs.StoredIn(ctx, f.Store, s.opts.Volume)
	if err != nil {
		return fmt.Errorf("list store %v: %w", f.ID, err)
	}
	needed, err := s.names(ctx, from)
	if err != nil {
		return err
	}
	for n, least := range set.All { // the copy that has it may not have answered
		needed[n] = max(needed[n], least)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for n, size := range needed {
		if _, ok := has[n]; !ok {
			f.lacks[n] = size
		}
	}
	f.compared = true
	return nil
}

// names returns the volume's objects in a place, with their sizes.
func (s *Store) names(ctx context.Context, p *place) (map[format.Name]int64, error) {
	all, err := needs.Listing(p.Store.List).Of(ctx, s.opts.Volume)
	if err != nil {
		return nil, fmt.Errorf("list store %v: %w", p.ID, err)
	}
	return all, nil
}

// copyAll copies objects. One that can't be copied does not keep others waiting.
func (s *Store) copyAll(ctx context.Context, from *place, f *filling, lacks []format.Name, limit *rate.Limiter) error {
	var g errgroup.Group
	g.SetLimit(fills)
	var mu sync.Mutex
	var first error
	for _, n := range lacks {
		if ctx.Err() != nil {
			break
		}
		g.Go(func() error {
			size, err := s.copyOne(ctx, from, f.place, n, limit)
			if err != nil {
				mu.Lock()
				defer mu.Unlock()
				if first == nil {
					first = fmt.Errorf("object %v: %w", n, err)
				}
				return nil
			}
			s.mu.Lock()
			_, needed := f.lacks[n]
			delete(f.lacks, n)
			f.copied += size
			s.mu.Unlock()
			if !needed { // it was deleted while it was copied
				_ = objects.Remove(ctx, f.Store, n.String()) // else a sweep finds it
			}
			return nil
		})
	}
	_ = g.Wait() // no function fails
	return errors.Join(first, context.Cause(ctx))
}

// copyOne copies an object, with each block that is intact in some copy.
func (s *Store) copyOne(ctx context.Context, from, to *place, n format.Name, limit *rate.Limiter) (int64, error) {
	b, err := from.Store.Tail(ctx, n.String(), maxObject)
	if errors.Is(err, objects.ErrNotExist) { // it was deleted meanwhile, or no copy has it
		return 0, nil
	}
	if err == nil && !format.IsAsBuilt(b, n) {
		b, err = from.mend(ctx, n, b)
	}
	if err != nil {
		return 0, err
	}
	if n.Kind == format.KindStage {
		set, err := s.needed()
		if err != nil {
			return 0, err
		}
		b = set.Mended(n, b)
	}
	if err := limit.WaitN(ctx, len(b)); err != nil {
		return 0, err
	}
	ctx = reserve.As(reserve.Leaving(ctx, 2), reserve.Background)
	return int64(len(b)), to.Store.Put(ctx, n.String(), b)
}

// mend returns the best that can be made of a damaged object. It needs an answer of each copy that may be better: the place is emptied after the move.
func (p *place) mend(ctx context.Context, n format.Name, b []byte) ([]byte, error) {
	damaged := [][]byte{b}
	var away error
	if p.copies != nil {
		p.copies.Suspect(n.String())
		for _, one := range p.copies.Each(n.String()) {
			if other, err := one.Tail(ctx, n.String(), maxObject); err == nil {
				damaged = append(damaged, other)
			} else if !errors.Is(err, objects.ErrNotExist) {
				away = err
			}
		}
	}
	mended, lost := format.Mend(damaged, n)
	switch {
	case away != nil && (mended == nil || lost > 0):
		return nil, fmt.Errorf("it is damaged, and a copy that may have it intact can't be read: %w", away)
	case mended == nil: // the map still leads to its blocks
		return b, nil
	}
	return mended, nil
}

// Progress says how a move goes.
type Progress struct {
	Moving bool          // also while a former place is being emptied
	Bytes  int64         // that the new place lacks
	Left   time.Duration // that it will take; 0 if that is not known
	Err    error         // why it does not go on; nil if it does
}

// Progress returns how the volume's move goes.
func (s *Store) Progress() Progress {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := Progress{Moving: s.target != nil || s.leaving > 0, Err: s.failed}
	f := s.target
	if f == nil {
		return out
	}
	for _, size := range f.lacks {
		out.Bytes += size
	}
	if took := time.Since(f.since); f.copied > 0 {
		out.Left = time.Duration(float64(took) * float64(out.Bytes) / float64(f.copied))
	}
	return out
}
