package move

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// leave has the record give a place up that does not count, and then removes the volume's objects there. after is closed when nothing is copied there any
// more; nil if nothing was. The lock is held.
func (s *Store) leave(p *place, after <-chan struct{}) {
	to := s.places[len(s.places)-1].ID
	s.leaving++
	s.running.Go(func() {
		if after != nil {
			<-after
		}
		// Not before: after a crash, the volume could otherwise return to a store that a former gateway still empties.
		if !s.insist("the volume's record does not have its new store yet", func(ctx context.Context) error { return s.opts.Arrived(ctx, to) }) {
			return
		}
		s.mu.Lock()
		s.places = slices.DeleteFunc(s.places, func(o *place) bool { return o == p })
		s.mu.Unlock()
		s.empty(p)
	})
}

// Abandon gives up the destination of a move that was called off before the store heard of it. The
// store must be in one place, and p must be another place.
func (s *Store) Abandon(p Place) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.places = append([]*place{newPlace(p)}, s.places...)
	s.leave(s.places[0], nil)
}

// Empty removes the volume's objects from a store that the volume's record has given up, and closes the store.
func (s *Store) Empty(p Place) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.leaving++
	s.running.Go(func() { s.empty(newPlace(p)) })
}

func (s *Store) empty(p *place) {
	p.using.Wait() // what is still being stored there would stay
	defer func() {
		if err := p.Store.Close(); err != nil {
			s.log.Debug("close the volume's former store", "store", p.ID, "err", err)
		}
	}()
	done := p.Kept || s.insist("the volume's objects are not all removed from its former store yet", func(ctx context.Context) error {
		if s.opts.Adopted != nil && s.opts.Adopted(ctx, p.Store) {
			return s.opts.Emptied(ctx, p.ID)
		}
		err := objects.RemoveAll(ctx, p.Store, s.opts.Volume.String(), func() {})
		if kept := (*objects.KeptError)(nil); errors.As(err, &kept) {
			s.log.Warn("the volume's former store keeps some of its objects", "store", p.ID, "err", err)
			err = nil
		}
		if err != nil {
			return err
		}
		return s.opts.Emptied(ctx, p.ID)
	})
	if done {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.leaving--
	}
}

// insist calls f until it succeeds. It returns false if the store is closed before: the next gateway goes on.
func (s *Store) insist(failed string, f func(context.Context) error) bool {
	for pauses := wait.Backoff(time.Second, slowestPause); ; {
		err := f(s.ctx)
		if s.ctx.Err() != nil {
			return false
		}
		s.mu.Lock()
		isNew := err != nil && s.failed == nil
		s.failed = err
		s.mu.Unlock()
		if err == nil {
			return true
		}
		if isNew {
			s.log.Warn(failed+"; retrying", "err", err)
		}
		select {
		case <-time.After(pauses.NextBackOff()):
		case <-s.ctx.Done():
			return false
		}
	}
}

// Control is the control plane, which has the volume's record.
type Control struct {
	// Arrived has the record name only the place with this ID, and give the others up: the volume never returns to them.
	Arrived func(ctx context.Context, id format.ID) error
	// Emptied records that a place that was given up has nothing of the volume any more.
	Emptied func(ctx context.Context, id format.ID) error
	// Adopted, unless nil, reports whether another cluster has adopted the objects in a former store. They stay then.
	Adopted func(ctx context.Context, store objects.Store) bool
}
