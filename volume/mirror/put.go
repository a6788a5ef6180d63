package mirror

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/copyset"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// firstPause is how long to wait after a copy has not taken an object, and slowestPause the longest such time.
const (
	firstPause   = 50 * time.Millisecond
	slowestPause = time.Second
)

var errDown = errors.New("its host is down")

// putting is an object that is being stored.
type putting struct {
	s    *Store
	name format.Name
	b    []byte
	// recipe is another way to say b; nil if there is none.
	recipe []byte

	mu     sync.Mutex
	failed map[format.ID]error // why copies have not taken it
}

// Put implements [objects.Store].
func (s *Store) Put(ctx context.Context, text string, b []byte) error {
	return s.PutByRecipe(ctx, text, b, nil)
}

// PutByRecipe implements [objects.ByRecipe].
func (s *Store) PutByRecipe(ctx context.Context, text string, b, recipe []byte) error {
	n, err := name(text)
	if err != nil {
		return err
	}
	p := &putting{s: s, name: n, b: b, recipe: recipe, failed: map[format.ID]error{}}
	s.mu.Lock()
	s.storing[n]++
	number := s.set.Record().Number
	s.mu.Unlock()
	err = s.makeRoom(ctx, number, p.run(ctx))
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.storing[n]--; s.storing[n] == 0 {
		delete(s.storing, n)
	}
	if err != nil {
		s.set.Retry(n)
	}
	return err
}

func (p *putting) run(ctx context.Context) error {
	s := p.s
	for asked := false; ; {
		s.mu.Lock()
		step, ids := s.set.Next(p.name, s.alone())
		s.mu.Unlock()
		switch step {
		case copyset.Send:
			p.send(ctx, ids)
			asked = false
		case copyset.Again:
			return p.err()
		case copyset.Mark:
			if !asked {
				p.askAgain(ctx)
				asked = true
				continue
			}
			if err := p.mark(ctx, ids); err != nil {
				return err
			}
			asked = false
		case copyset.Add:
			if err := s.add(ctx); err != nil {
				return err
			}
		case copyset.Done:
			s.name()
			return nil
		}
	}
}

// send sends the object to copies, and returns when each has it, or has failed.
func (p *putting) send(ctx context.Context, ids []format.ID) {
	var wg sync.WaitGroup
	for _, id := range ids {
		p.s.mu.Lock()
		m := p.s.members[id]
		p.s.mu.Unlock()
		if m == nil {
			continue
		}
		wg.Go(func() {
			err := p.sendTo(ctx, m)
			p.mu.Lock()
			p.failed[id] = err
			p.mu.Unlock()
			if isGone(err) {
				p.s.gone(m)
			}
			if err == nil {
				p.s.mu.Lock()
				if p.s.members[id] == m { // else it is no longer on its disk
					p.s.set.Stored(p.name, id)
				}
				p.s.mu.Unlock()
			}
		})
	}
	wg.Wait()
}

// sendTo sends the object to a copy. If a complete one does not take it, it gets some time: its daemon may just be restarting.
func (p *putting) sendTo(ctx context.Context, m *member) error {
	pause, complete := firstPause, m.is().Complete
	if !complete && m.is().Condition == Down && m.silence() > 0 { // to find that out again can take seconds
		return m.failure(errDown)
	}
	for begun := time.Now(); ; pause = min(2*pause, slowestPause) {
		if !complete {
			if err := m.create(ctx, p.s.counts(m.id)); err != nil { // a PUT creates no copy
				return err
			}
		}
		err := m.reserve(ctx, len(p.b))
		if err == nil {
			err = m.do(ctx, p.give)
		}
		if errors.Is(err, objects.ErrFull) {
			m.setFull()
		}
		final := err == nil || isGone(err) || errors.Is(err, objects.ErrFull) || errors.Is(err, copies.ErrConflict) || errors.Is(err, copies.ErrRequest)
		if final || !complete || ctx.Err() != nil || max(time.Since(begun), m.silence()) > p.s.opts.Patience {
			return err
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return err
		}
	}
}

// err returns why no complete copy has the object.
func (p *putting) err() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	var all []error
	for _, err := range p.failed {
		if err != nil {
			all = append(all, err)
		}
	}
	if len(all) == 0 {
		return errors.New("no copy of the volume is complete")
	}
	return join(all...)
}

// askAgain asks the copies that have the object whether they are still there, before others are called incomplete.
func (p *putting) askAgain(ctx context.Context) {
	p.s.mu.Lock()
	ids := p.s.set.Having(p.name)
	p.s.mu.Unlock()
	for _, id := range ids {
		p.s.mu.Lock()
		m := p.s.members[id]
		p.s.mu.Unlock()
		ctx, cancel := context.WithTimeout(ctx, p.s.opts.requestTimeout)
		if m == nil {
			cancel()
			continue
		}
		if _, err := m.check(ctx); err != nil {
			p.s.mu.Lock()
			p.s.set.Lost(p.name, id)
			p.s.mu.Unlock()
		}
		cancel()
	}
}

// mark has copies called incomplete. A full one is not: the volume counts as full then, unless another host has room.
func (p *putting) mark(ctx context.Context, ids []format.ID) error {
	p.mu.Lock()
	i := slices.IndexFunc(ids, func(id format.ID) bool { return errors.Is(p.failed[id], objects.ErrFull) })
	var full error
	if i >= 0 {
		full = p.failed[ids[i]]
	}
	p.mu.Unlock()
	if full != nil && !p.s.hasOther(ids) {
		err := p.s.add(ctx)
		if err == nil && p.s.hasOther(ids) {
			return nil // it is sent to the new copy first
		}
		p.s.mu.Lock()
		defer p.s.mu.Unlock()
		p.s.set.Withdraw(p.name, ids)
		return join(full, err)
	}
	err := p.s.change(ctx, func() (Change, bool) { return Change{Incomplete: ids}, true })
	if errors.Is(err, ErrChanged) {
		return nil
	}
	if err == nil {
		p.s.log.Warn("a copy of the volume does not take what is written, and is incomplete", "copies", ids, "err", p.reason(ids))
		wake(p.s.wake)
	}
	return err
}

func (p *putting) reason(ids []format.ID) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, id := range ids {
		if err := p.failed[id]; err != nil {
			return err
		}
	}
	return nil
}

// hasOther reports whether there are enough copies that may take objects, without some.
func (s *Store) hasOther(without []format.ID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := 0
	for id, m := range s.members {
		if c := m.is().Condition; !slices.Contains(without, id) && !m.isFull() && c != Lost && c != Failed {
			n++
		}
	}
	return n >= copyset.Wanted
}

// add asks for another copy.
func (s *Store) add(ctx context.Context) error {
	most := false
	err := s.change(ctx, func() (Change, bool) {
		most = len(s.members) >= copyset.Most
		return Change{Add: true}, !most && (s.noDisk.IsZero() || time.Since(s.noDisk) > time.Minute)
	})
	if errors.Is(err, ErrChanged) {
		return nil
	}
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.state.MinCopies < copyset.Wanted:
	case most:
		return fmt.Errorf("only one copy of the volume works, and it must have %d: start the daemons of the others", s.state.MinCopies)
	case !s.noDisk.IsZero():
		return fmt.Errorf("only one copy of the volume works, and it must have %d: %s", s.state.MinCopies, s.state.NoDisk)
	}
	return nil
}

// Delete implements [objects.Store]. A copy that can't be reached is swept when it answers again.
func (s *Store) Delete(ctx context.Context, text string) error {
	n, err := name(text)
	if err != nil {
		return err
	}
	s.mu.Lock()
	var from []*member
	for id, m := range s.members {
		if !s.begun || slices.Contains(s.set.Complete(), id) { // without a gateway, all of the volume goes
			from = append(from, m)
		}
	}
	s.mu.Unlock()
	var errs []error
	done := false
	for _, m := range from {
		err := m.do(ctx, func(ctx context.Context, c *copies.Client) error { return c.Delete(ctx, text) })
		if done = done || err == nil; err != nil {
			m.untidy.Store(true)
			errs = append(errs, err)
		}
	}
	if !done {
		return join(errs...)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.set.Forget(n)
	return nil
}
