package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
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
	p := Progress{Bytes: s.filling.bytes}
	if took := time.Since(s.filling.since); s.filling.done > 0 && p.Bytes > 0 {
		p.Left = time.Duration(float64(took) * float64(p.Bytes) / float64(s.filling.done))
	}
	return p
}

// toFill returns the copy that is to get what it lacks, or nil. The one that lacks least comes first. While a copy is away that lacks only something, a new one
// does not get what that one has.
func (s *Store) toFill() (best *member) {
	s.mu.Lock()
	defer s.mu.Unlock()
	least := 0
	for i := range s.state.Copies { // older copies first
		id := s.state.Copies[i].ID
		m := s.members[id]
		c, compared, lacks := m.is(), s.set.IsCompared(id), s.set.Lacks(id)
		works := (c.Condition == OK || c.Condition == Draining && c.Complete) && m.silence() == 0 && !m.isFull()
		if !works || compared && lacks == 0 || !compared && !c.Complete && s.mayComplete(id) {
			continue
		}
		if !compared {
			lacks = math.MaxInt
		}
		if best == nil || lacks < least {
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

// fill compares a copy with a complete one, and copies to it what it lacks.
func (s *Store) fill(ctx context.Context, m *member) error {
	if !m.is().Complete {
		if err := m.create(ctx); err != nil {
			if isGone(err) {
				s.gone(m)
			}
			return err
		}
	}
	s.mu.Lock()
	compared := s.set.IsCompared(m.id)
	s.mu.Unlock()
	before := m.is().Complete
	var sizes map[format.Name]int64
	if compared {
		sizes = s.sizes(ctx, m)
	} else {
		var err error
		if sizes, err = s.compare(ctx, m); err != nil {
			return err
		}
	}
	limit := rate.NewLimiter(rate.Limit(s.opts.Rate), copies.MaxObject)
	copied := 0
	for {
		s.mu.Lock()
		missing := s.set.Missing(m.id)
		copied += len(missing)
		s.filling = progress{copy: m.id, since: time.Now()}
		for _, n := range missing {
			s.filling.bytes += sizes[n]
		}
		s.mu.Unlock()
		if len(missing) == 0 {
			break
		}
		if err := s.copyAll(ctx, m, missing, sizes, limit); err != nil {
			return err
		}
	}
	s.name()
	wake(s.wake)
	if before && copied > 0 { // the other one may have had what was deleted
		s.sweep()
	}
	return nil
}

// compare finds out what a copy lacks. It returns the sizes of the objects.
func (s *Store) compare(ctx context.Context, m *member) (map[format.Name]int64, error) {
	has, err := s.names(ctx, m)
	if err != nil {
		return nil, fmt.Errorf("list the copy: %w", err)
	}
	err = errors.New("no other copy is complete")
	for _, o := range s.all() {
		if o == m || !o.is().Complete {
			continue
		}
		var needed map[format.Name]int64
		if needed, err = s.names(ctx, o); err != nil {
			continue
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.members[m.id] != m {
			return nil, errors.New("the copy is no longer on its disk")
		}
		s.set.Compared(m.id, maps.Keys(needed), func(n format.Name) bool { _, ok := has[n]; return ok })
		return needed, nil
	}
	if m.is().Complete { // there is nothing to compare it with
		s.mu.Lock()
		s.set.Compared(m.id, maps.Keys(has), func(format.Name) bool { return true })
		s.mu.Unlock()
		return nil, nil
	}
	return nil, err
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

// errDeleted means that an object is no longer needed.
var errDeleted = errors.New("the object was deleted")

// copyOne copies an object that is intact in some other copy.
func (s *Store) copyOne(ctx context.Context, m *member, n format.Name, limit *rate.Limiter) (int64, error) {
	var damaged [][]byte
	var errs []error
	lacking, deleted := map[format.ID]bool{}, false
	s.mu.Lock()
	lack := s.set.Lack(m.id, n)
	s.mu.Unlock()
	others, _ := s.sources(n)
	for _, o := range others {
		var b []byte
		err := s.readFrom(ctx, o, false, func(ctx context.Context, from objects.Store) (err error) {
			b, err = from.Tail(ctx, n.String(), copies.MaxObject)
			return err
		})
		if errors.Is(err, objects.ErrNotExist) {
			lacking[o.id] = true
			deleted = deleted || o != m && s.hasDeleted(ctx, o, n)
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("copy %v: %w", o.id, err))
			continue
		}
		if bad, err := format.Verify(b, n); bad > 0 || err != nil {
			damaged = append(damaged, b)
			continue
		}
		return int64(len(b)), s.putTo(ctx, m, n, b, limit)
	}
	s.mu.Lock()
	if deleted = deleted || s.set.IsAbsent(lacking); deleted {
		s.set.Needless(m.id, n, lack)
	}
	s.mu.Unlock()
	if deleted {
		return 0, errDeleted
	}
	if b := mend(damaged, n); b != nil {
		return int64(len(b)), s.putTo(ctx, m, n, b, limit)
	}
	return 0, errors.Join(append(errs, errors.New("it is damaged in all copies"))...)
}

// hasDeleted reports whether an object was deleted in a copy that lacks nothing. Its daemon has to say so: a folder looks like that, too, when somebody has emptied it.
func (s *Store) hasDeleted(ctx context.Context, m *member, n format.Name) bool {
	err := m.do(ctx, func(ctx context.Context, c *copies.Client) error {
		_, err := c.Tail(ctx, n.String(), 1)
		return err
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	return errors.Is(err, objects.ErrNotExist) && s.members[m.id] == m && m.is().Complete && s.set.Lack(m.id, n) == 0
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
