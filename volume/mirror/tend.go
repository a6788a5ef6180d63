package mirror

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/gravenio/graven/internal/idle"
	"github.com/gravenio/graven/volume/copyset"
	"github.com/gravenio/graven/volume/format"
)

// idleTurns is how much more rarely the copies are looked at while nothing is to be done about them.
const idleTurns = 4

// tend keeps the copies as they shall be, until the store is closed.
func (s *Store) tend() {
	filled := make(chan struct{}, 1)
	busy, turns := false, 0 // a copy is being filled
	s.refresh()
	for turn := idle.Beat(s.opts.Every); ; {
		select {
		case <-s.wake:
		case <-turn:
			turn = idle.Beat(s.opts.Every)
			if turns++; s.Settled() && turns%idleTurns != 0 {
				continue
			}
			s.refresh()
		case <-filled:
			busy = false
		case <-s.ctx.Done():
			return
		}
		s.adjust()
		if n, some := s.suspect(); some && !busy {
			busy = true
			s.running.Go(func() {
				s.inspect(s.ctx, n)
				filled <- struct{}{}
			})
		}
		m := s.toFill()
		s.settled.Store(m == nil && !busy && !s.hasNext())
		if m != nil && !busy {
			busy = true
			s.running.Go(func() {
				m.failed.Store(0)
				if err := s.fill(s.ctx, m); err != nil && s.ctx.Err() == nil {
					m.failed.Store(time.Now().UnixNano())
					s.log.Info("a copy does not get what it lacks; trying again", "copy", m.id, "daemon", m.is().Daemon, "err", err)
					select {
					case <-time.After(s.opts.Every):
					case <-s.ctx.Done():
					}
				}
				filled <- struct{}{}
			})
		}
	}
}

// Settled reports whether nothing can be done about the copies at present, when they were last looked at.
func (s *Store) Settled() bool { return s.settled.Load() }

func (s *Store) hasNext() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, _, some := s.next()
	return some || !s.set.IsNamed()
}

// refresh asks the control plane and the copies how they are.
func (s *Store) refresh() {
	ctx, cancel := context.WithTimeout(s.ctx, s.opts.requestTimeout)
	defer cancel()
	err := s.lookNow(ctx)
	if err != nil {
		s.log.Debug("look at the list of copies", "err", err)
	}
	s.mu.Lock()
	unknown := err == nil && len(s.set.Complete()) == 0
	s.mu.Unlock()
	if unknown { // etcd was restored while the volume is served
		err = s.establish(ctx, false)
	}
	if err != nil && s.ctx.Err() == nil {
		s.log.Debug("the volume's copies", "err", err)
	}
	for _, m := range s.all() {
		if c := m.is(); c.Condition == Lost {
			s.gone(m)
			if c.Complete {
				s.lose(ctx, m, errors.New("its disk is gone"))
			}
			continue
		}
		seen := m.isSeen()
		err := s.check(ctx, m)
		m.look()
		if err == nil && m.untidy.Swap(false) {
			s.sweep()
		}
		if isGone(err) && (seen || m.is().Complete) { // else it may be created just now
			s.gone(m)
			if m.is().Complete {
				s.lose(ctx, m, err)
			}
		}
	}
}

// check asks a copy how it is, and notes its damaged objects.
func (s *Store) check(ctx context.Context, m *member) error {
	damaged, err := m.check(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, text := range damaged {
		if n, ok := format.ParseName(text); ok && n.Volume == s.opts.Volume && !s.givenUp[n] {
			s.set.Damaged(m.id, n)
		}
	}
	return err
}

// gone forgets what a copy had that is no longer on its disk. What still goes on with the old one does not count.
func (s *Store) gone(m *member) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.members[m.id] == m {
		s.set.Gone(m.id)
		s.members[m.id] = newMember(&s.opts, m.is(), s.state.Grant)
		s.leave(m)
	}
}

// lose has a copy called incomplete that is no longer on its disk.
func (s *Store) lose(ctx context.Context, m *member, why error) {
	err := s.change(ctx, func() (Change, bool) {
		return Change{Incomplete: []format.ID{m.id}}, s.hasAnother(m.id)
	})
	if err == nil {
		s.log.Warn("a copy of the volume is lost", "copy", m.id, "daemon", m.is().Daemon, "err", why)
	}
}

// hasAnother reports whether a complete copy besides this one answers. If the only other one is away, and stays so, the lost disk may be found again. The lock
// is held.
func (s *Store) hasAnother(id format.ID) bool {
	return slices.ContainsFunc(s.set.Complete(), func(other format.ID) bool { return other != id && s.members[other].answers() })
}

// hasWhole is hasAnother for a copy that is not known to lack anything.
func (s *Store) hasWhole(id format.ID) bool {
	return slices.ContainsFunc(s.set.Complete(), func(other format.ID) bool {
		return other != id && s.members[other].answers() && s.set.Lacks(other) == 0
	})
}

// adjust makes the changes of the set that are due: a copy that lacks nothing is complete, one that is not needed goes, and one that has to be replaced gets a
// successor.
func (s *Store) adjust() {
	s.name()
	for range copyset.Most {
		what, changed, vouched := "", false, s.vouched()
		err := s.change(s.ctx, func() (c Change, wanted bool) {
			what, c, wanted = s.next()
			changed = wanted && (len(c.Remove) == 0 || s.areVouched(vouched))
			return c, changed
		})
		if err != nil && !errors.Is(err, ErrChanged) && s.ctx.Err() == nil {
			s.log.Info("the list of copies is not changed; trying again", "change", what, "err", err)
		}
		if err != nil || !changed {
			return
		}
		s.log.Info("the volume's copies have changed", "change", what)
		if what == "complete" {
			s.sweep()
		}
	}
}

// vouched looks at the complete copies if one copy is to go, and returns those that have answered. The record does not prove what they have: they may have lost
// objects, or have damage of which only their daemons know. What is found keeps [Store.needless] from naming the copy again.
func (s *Store) vouched() (all []*member) {
	s.mu.Lock()
	_, some := s.needless()
	s.mu.Unlock()
	if !some {
		return nil
	}
	if _, err := s.needs(s.ctx); err != nil {
		return nil
	}
	for _, m := range s.all() {
		if m.is().Complete && m.answers() && s.vouch(m) == nil {
			all = append(all, m)
		}
	}
	return all
}

// areVouched reports whether each copy on which a removal relies is among these. The lock is held.
func (s *Store) areVouched(vouched []*member) bool {
	return len(vouched) > 0 && !slices.ContainsFunc(s.set.Complete(), func(id format.ID) bool {
		return s.members[id].answers() && !slices.Contains(vouched, s.members[id])
	})
}

// vouch finds out what a complete copy lacks now.
func (s *Store) vouch(m *member) error {
	ctx, cancel := context.WithTimeout(s.ctx, s.opts.requestTimeout)
	defer cancel()
	if err := s.check(ctx, m); err != nil {
		return err
	}
	_, err := s.compare(s.ctx, m, true)
	return err
}

// next returns the next change of the set. The lock is held.
func (s *Store) next() (what string, c Change, wanted bool) {
	for _, id := range s.set.IDs() {
		if s.set.IsWhole(id) && !s.members[id].doubted.Load() {
			return "complete", Change{Complete: []format.ID{id}}, true
		}
	}
	if id, ok := s.needless(); ok {
		return "remove", Change{Remove: []format.ID{id}}, true
	}
	if s.wantsCopy() && len(s.members) < copyset.Most && (s.noDisk.IsZero() || time.Since(s.noDisk) > time.Minute) {
		return "add", Change{Add: true}, true
	}
	return "", c, false
}

// wantsCopy reports whether too few copies can stay. The lock is held.
func (s *Store) wantsCopy() bool {
	good := 0
	for _, m := range s.members {
		if s.isGood(m) {
			good++
		}
	}
	return good < copyset.Wanted
}

// isGood reports whether a copy can stay.
func (s *Store) isGood(m *member) bool {
	c := m.is()
	return (c.Condition == OK || c.Condition == Failed || c.Condition == Down && c.Away < s.opts.Grace) && !m.isFull() && m.silence() < s.opts.Grace
}

// needless returns a copy that can go: one whose disk is lost, or that keeps a full set from getting one that works, or, if enough others are complete, the one
// that is the least use.
func (s *Store) needless() (worst format.ID, found bool) {
	stays := func(id format.ID) bool {
		m := s.members[id]
		return s.isGood(m) && m.is().Condition == OK && m.silence() == 0
	}
	answers := func(id format.ID) bool { return s.members[id].answers() }
	worth := 0
	for _, id := range s.set.IDs() {
		m := s.members[id]
		c := m.is()
		if c.Condition == Lost && !c.Complete && s.hasWhole(id) {
			return id, true
		}
		// Only if its place is needed: until the new copy has read each object, this one may have the only intact instance.
		hinders := s.wantsCopy() && !s.isGood(m) && s.set.IsHindrance(id, stays)
		// Two copies that have to move leave one after the other, and the second counts until then.
		makesWay := s.wantsCopy() && !s.isGood(m) && len(s.members) >= copyset.Most && s.set.IsSpare(id, answers)
		if !hinders && !makesWay && !s.set.IsSpare(id, stays) {
			continue
		}
		w := 1
		switch {
		case !c.Complete:
			w = 3
		case !s.isGood(m):
			w = 2
		}
		if w > worth {
			worst, found, worth = id, true, w
		}
	}
	return worst, found
}
