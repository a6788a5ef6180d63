package mirror

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// change has the control plane change the set, and learns the result. An error that is not ErrChanged says that the change may still be made.
func (r *registry) change(ctx context.Context, decide func() (Change, bool)) error {
	if err := r.takeTurn(ctx); err != nil {
		return err
	}
	defer r.endTurn()
	r.mu.Lock()
	c, wanted := decide()
	c.Number = r.set.Record().Number
	if wanted {
		for _, id := range c.Complete { // until the answer has come; without one, until the record has another number
			r.set.Claimed(id)
		}
	}
	r.mu.Unlock()
	if !wanted {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, r.opts.requestTimeout)
	defer cancel()
	if r.opts.Confirm != nil && len(c.Complete)+len(c.Remove) > 0 {
		if err := r.opts.Confirm(ctx); err != nil {
			return fmt.Errorf("the replicas of the volume's log don't confirm that this is its gateway: %w", err)
		}
	}
	state, err := r.opts.Control.Change(ctx, c)
	if errors.Is(err, ErrChanged) {
		return join(err, r.reloadInTurn(ctx))
	}
	if err != nil {
		return fmt.Errorf("the control plane does not change the list of copies: %w", err)
	}
	r.learn(state)
	r.mu.Lock()
	defer r.mu.Unlock()
	if c.Add {
		if r.noDisk = (time.Time{}); state.NoDisk != "" {
			r.noDisk = time.Now()
		}
	}
	return nil
}

// takeTurn waits until nobody else asks the control plane.
func (r *registry) takeTurn(ctx context.Context) error {
	select {
	case r.changing <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (r *registry) endTurn() { <-r.changing }

// reload learns the set as the control plane has registered it.
func (r *registry) reload(ctx context.Context) error {
	if err := r.takeTurn(ctx); err != nil {
		return err
	}
	defer r.endTurn()
	return r.reloadInTurn(ctx)
}

// reloadInTurn is reload for a caller that has the turn.
func (r *registry) reloadInTurn(ctx context.Context) error {
	missed := slices.DeleteFunc(r.all(), func(m *member) bool {
		return !m.unconfirmed.Load() || m.registered().Condition == Lost
	})
	state, err := r.opts.Control.Change(ctx, Change{Fresh: len(missed) > 0})
	if err != nil {
		return fmt.Errorf("the control plane does not say where the volume's copies are: %w", err)
	}
	r.learn(state)
	for _, m := range missed {
		m.unconfirmed.Store(!r.isMember(m))
	}
	return nil
}
