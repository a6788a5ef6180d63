package move

import (
	"bytes"
	"context"
	"fmt"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/reserve"
	"github.com/gravenio/graven/volume/objects"
)

// putting is an object that is being stored.
type putting struct {
	s    *Store
	name string
	b    []byte
	// recipe is another way to say b; nil if there is none.
	recipe []byte

	has  map[*place]bool
	late map[*place]bool // it was not taken there in time
}

// Put implements [objects.Store]. When it succeeds, the place that counts has the object, and the one to which the volume moves has it, too, or is known to
// lack it.
func (s *Store) Put(ctx context.Context, text string, b []byte) error {
	return s.PutByRecipe(ctx, text, b, nil)
}

// PutByRecipe implements [objects.ByRecipe].
func (s *Store) PutByRecipe(ctx context.Context, text string, b, recipe []byte) error {
	n, ok := format.ParseName(text)
	if !ok {
		return fmt.Errorf("%s is no object of a volume", text)
	}
	p := putting{s: s, name: text, b: b, recipe: recipe, has: map[*place]bool{}, late: map[*place]bool{}}
	for {
		current, target, must := p.next(n)
		if current == nil && target == nil {
			return nil
		}
		answer := make(chan error, 1)
		if target != nil {
			go func() { answer <- p.send(ctx, target, must) }()
		}
		if current != nil {
			if err := p.send(ctx, current, true); err != nil {
				if target != nil {
					<-answer //nolint:errcheck // it gets the object again
				}
				return err
			}
			p.has[current] = true
		}
		if target == nil {
			continue
		}
		switch err := <-answer; {
		case err == nil:
			p.has[target] = true
		case must:
			return err
		default:
			p.late[target] = true
			s.isLate(target, err)
		}
	}
}

// next returns the places that have to get the object now, or nil. must says that no place may lack it: a head may name the other one.
func (p *putting) next(n format.Name) (current, target *place, must bool) {
	s := p.s
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.current.Load()
	must = s.naming
	if f := s.target; f != nil && !p.has[f.place] {
		switch {
		case must, !f.late && !p.late[f.place]:
			target = f.place
		case p.has[now]:
			f.lacks[n] = int64(len(p.b))
			f.wake.Notify()
		}
	}
	if !p.has[now] {
		current = now
	}
	for _, to := range []*place{current, target} {
		if to != nil {
			to.using.Add(1)
		}
	}
	return current, target, must
}

// send stores the object in a place. Unless it must, it gives up after a while: a request to a folder can't be cancelled, and the place may hang.
func (p *putting) send(ctx context.Context, to *place, must bool) error {
	if must {
		defer to.using.Done()
		return p.give(ctx, to, p.b)
	}
	ctx, cancel := context.WithTimeout(reserve.As(ctx, reserve.Background), p.s.opts.Patience)
	defer cancel()
	answer, b := make(chan error, 1), bytes.Clone(p.b) // the caller uses the bytes again
	go func() {
		defer to.using.Done()
		answer <- p.give(ctx, to, b)
	}()
	select {
	case err := <-answer:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (p *putting) give(ctx context.Context, to *place, b []byte) error {
	if store, ok := to.Store.(objects.ByRecipe); ok && p.recipe != nil {
		return store.PutByRecipe(ctx, p.name, b, p.recipe)
	}
	return to.Store.Put(ctx, p.name, b)
}

// isLate notes that the place to which the volume moves does not take objects. They are copied when it does.
func (s *Store) isLate(p *place, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if f := s.target; f != nil && f.place == p && !f.late {
		f.late = true
		s.log.Warn("the store to which the volume moves does not take what is written; it is copied later", "to", p.ID, "err", err)
	}
}

// Delete implements [objects.Store]. The object goes for good, also from a bucket that keeps older versions.
func (s *Store) Delete(ctx context.Context, text string) error {
	s.mu.Lock()
	places, moving := s.places, s.target != nil
	if now := s.current.Load(); moving {
		places = []*place{now, s.target.place}
		if n, ok := format.ParseName(text); ok { // first, so that what is just being copied is removed again
			delete(s.target.lacks, n)
		}
	} else if now != nil {
		places = []*place{now}
	}
	s.mu.Unlock()
	for i, p := range places {
		err := objects.Remove(ctx, p.Store, text)
		if err != nil && moving && i > 0 {
			s.log.Debug("an object stays in the store to which the volume moves", "object", text, "err", err)
		} else if err != nil {
			return err
		}
	}
	return nil
}
