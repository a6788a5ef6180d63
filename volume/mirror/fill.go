package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/time/rate"

	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// fills is how many objects are copied at a time.
const fills = 4

// progress is how much a copy still lacks.
type progress struct {
	copy  format.ID
	bytes int64 // left
	since time.Time
	done  int64
	err   error // of the last attempt
}

// Progress says what is being copied to a copy that lacks it.
type Progress struct {
	Bytes int64         // left
	Left  time.Duration // that it will take; 0 if that is not known
	Err   error         // why it does not go on; nil if it does
}

// Progress returns how the copying goes; zero if there is none.
func (s *Store) Progress() Progress {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.set.Lacks(s.filling.copy) == 0 { // it has everything, or was removed
		return Progress{}
	}
	p := Progress{Bytes: s.filling.bytes, Err: s.filling.err}
	if took := time.Since(s.filling.since); s.filling.done > 0 && p.Bytes > 0 {
		p.Left = time.Duration(float64(took) * float64(p.Bytes) / float64(s.filling.done))
	}
	return p
}

// toFill returns the copy that is to get what it lacks, or nil. The one that lacks least comes first, but copies for which that fails take turns. While an
// incomplete copy is down and may return, a new copy is not filled.
func (s *Store) toFill() (best *member) {
	s.mu.Lock()
	defer s.mu.Unlock()
	least := 0
	for i := range s.state.Copies { // older copies first
		id := s.state.Copies[i].ID
		m := s.members[id]
		c, compared, lacks := m.is(), s.set.IsCompared(id), s.set.Lacks(id)
		works := (c.Condition == OK || c.Condition == Draining && c.Complete) && m.silence() == 0 && !m.isFull()
		if !works || compared && lacks == 0 && !m.doubted.Load() || !compared && !c.Complete && s.mayComplete(id) {
			continue
		}
		if !compared {
			lacks = math.MaxInt
		}
		if best == nil || cmp.Or(cmp.Compare(m.failed.Load(), best.failed.Load()), cmp.Compare(lacks, least)) < 0 {
			best, least = m, lacks
		}
	}
	return best
}

// mayComplete reports whether an incomplete copy other than this one lacks nothing, and the next head will say so, or has been away for less than the grace
// time. The lock is held.
func (s *Store) mayComplete(but format.ID) bool {
	for id, m := range s.members {
		c := m.is()
		if id == but || c.Complete {
			continue
		}
		away := c.Condition == Down || m.silence() > 0
		if away && max(c.Away, m.silence()) < s.opts.Grace || !away && c.Condition == OK && s.set.IsCompared(id) && s.set.Lacks(id) == 0 {
			return true
		}
	}
	return false
}

// fill finds out what a copy lacks, and copies that to it.
func (s *Store) fill(ctx context.Context, m *member) error {
	if !m.is().Complete {
		if err := m.create(ctx, s.counts(m.id)); err != nil {
			if isGone(err) {
				s.gone(m)
			}
			return err
		}
	}
	s.mu.Lock()
	compared := s.set.IsCompared(m.id) && !m.doubted.Load()
	s.mu.Unlock()
	before := m.is().Complete
	var sizes map[format.Name]int64
	if compared {
		sizes = s.sizes(ctx, m)
	} else {
		var err error
		if sizes, err = s.compare(ctx, m, !before || m.doubted.Load()); err != nil {
			return err
		}
	}
	limit := rate.NewLimiter(rate.Limit(s.opts.Rate), copies.MaxObject)
	copied := 0
	for {
		s.mu.Lock()
		missing := s.set.Missing(m.id)
		copied += len(missing)
		if s.filling.copy != m.id || len(missing) == 0 {
			s.filling.err = nil
		}
		s.filling = progress{copy: m.id, since: time.Now(), err: s.filling.err}
		for _, n := range missing {
			s.filling.bytes += sizes[n]
		}
		s.mu.Unlock()
		if len(missing) == 0 {
			break
		}
		err := s.copyAll(ctx, m, missing, sizes, limit)
		s.mu.Lock()
		s.filling.err = err
		s.mu.Unlock()
		if err != nil {
			return err
		}
	}
	if copied > 0 {
		s.measure.repaired()
	}
	s.name()
	wake(s.wake)
	if before && copied > 0 { // the other one may have had what was deleted
		s.sweep()
	}
	return nil
}

// sizes returns the sizes of the objects that other copies have, for Progress. Without an answer, they are not known.
func (s *Store) sizes(ctx context.Context, m *member) map[format.Name]int64 {
	for _, o := range s.all() {
		if o == m || !o.is().Complete {
			continue
		}
		if all, err := s.names(ctx, o); err == nil {
			return all
		}
	}
	return nil
}

// copyAll copies objects to a copy. One that can't be copied does not keep others waiting.
func (s *Store) copyAll(ctx context.Context, m *member, missing []format.Name, sizes map[format.Name]int64, limit *rate.Limiter) error {
	var g errgroup.Group
	g.SetLimit(fills)
	var mu sync.Mutex
	var first error
	for _, n := range missing {
		if ctx.Err() != nil {
			break
		}
		g.Go(func() error {
			size, err := s.copyOne(ctx, m, n, limit)
			if errors.Is(err, errDeleted) {
				return nil
			}
			s.mu.Lock()
			defer s.mu.Unlock()
			if err == nil && s.members[m.id] != m {
				err = errors.New("the copy is no longer on its disk")
			}
			if err == nil {
				s.set.Filled(m.id, n)
				s.filling.bytes -= sizes[n]
				s.filling.done += size
				return nil
			}
			mu.Lock()
			defer mu.Unlock()
			if first == nil {
				first = fmt.Errorf("object %v: %w", n, err)
			}
			return nil
		})
	}
	_ = g.Wait() // no function fails
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return first
}

// copyOne gives a copy an object that it lacks, and returns its size.
func (s *Store) copyOne(ctx context.Context, m *member, n format.Name, limit *rate.Limiter) (int64, error) {
	b, err := s.fetch(ctx, m, n)
	if err == nil {
		err = s.putTo(ctx, m, n, b, limit)
	}
	if err == nil || errors.Is(err, errDeleted) {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.hopeless, n)
	}
	return int64(len(b)), err
}

func (s *Store) putTo(ctx context.Context, m *member, n format.Name, b []byte, limit *rate.Limiter) error {
	if err := limit.WaitN(ctx, len(b)); err != nil {
		return err
	}
	err := m.do(ctx, func(ctx context.Context, c *copies.Client) error { return c.Put(ctx, n.String(), b) })
	if errors.Is(err, objects.ErrFull) {
		m.setFull()
	}
	if f := m.folder.Load(); f != nil { // the file that it has open may be the damaged one
		f.Forget(n.String())
	}
	return err
}
