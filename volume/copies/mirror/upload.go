package mirror

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/copies/internal/copyset"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/reserve"
	"github.com/gravenio/graven/volume/objects"
)

// firstPause is how long to wait after a copy has not taken an object, and slowestPause the longest such time.
const (
	firstPause   = 50 * time.Millisecond
	slowestPause = time.Second
)

var errDown = errors.New("its host is down")

// upload is an object that is being stored.
type upload struct {
	*writer
	name format.Name
	b    []byte
	// recipe is another way to say b; nil if there is none.
	recipe []byte

	mu     sync.Mutex
	failed map[format.ID]error // why copies have not taken it
}

func (p *upload) run(ctx context.Context) error {
	for asked := false; ; {
		p.registry.mu.Lock()
		step, ids := p.registry.set.Next(p.name, p.policy.acceptsOneCopy())
		p.registry.mu.Unlock()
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
			if err := p.addCopy(ctx); err != nil {
				return err
			}
		case copyset.Done:
			p.heads.requestIfOutdated()
			return nil
		}
	}
}

// send sends the object to copies, and returns when each has it, or has failed.
func (p *upload) send(ctx context.Context, ids []format.ID) {
	var wg sync.WaitGroup
	for _, id := range ids {
		m := p.registry.byID(id)
		if m == nil {
			continue
		}
		wg.Go(func() {
			err := p.sendTo(ctx, m)
			p.mu.Lock()
			p.failed[id] = err
			p.mu.Unlock()
			if isGone(err) {
				p.registry.reset(m)
			}
			if err == nil {
				p.registry.mu.Lock()
				if p.registry.members[id] == m { // else it is no longer on its disk
					p.registry.set.Stored(p.name, id)
				}
				p.registry.mu.Unlock()
			}
		})
	}
	wg.Wait()
}

// sendTo sends the object to a copy. If a complete one does not take it, it gets some time: its daemon may just be restarting.
func (p *upload) sendTo(ctx context.Context, m *member) error {
	pauses, complete := wait.Backoff(firstPause, slowestPause), m.registered().Complete
	if !complete && m.registered().Condition == Down && m.silence() > 0 { // to find that out again can take seconds
		return m.failure(errDown)
	}
	for begun := time.Now(); ; {
		if !complete {
			if err := m.create(ctx, p.heads.survivesRestore(m.id)); err != nil { // a PUT creates no copy
				return err
			}
		}
		err := m.reserve(ctx, len(p.b))
		if err == nil {
			err = m.do(ctx, p.give)
		}
		full := errors.Is(err, objects.ErrFull)
		if m.notePut(p.name, full && reserve.IsBackground(ctx)); full && !reserve.IsBackground(ctx) {
			m.setFull()
		}
		final := err == nil || isGone(err) || full || errors.Is(err, copies.ErrConflict) || errors.Is(err, copies.ErrRequest)
		if final || !complete || ctx.Err() != nil || max(time.Since(begun), m.silence()) > p.opts.Patience {
			return err
		}
		if wait.Sleep(ctx, pauses.NextBackOff()) != nil {
			return err
		}
	}
}

// err returns why no complete copy has the object.
func (p *upload) err() error {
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
func (p *upload) askAgain(ctx context.Context) {
	p.registry.mu.Lock()
	ids := p.registry.set.Having(p.name)
	p.registry.mu.Unlock()
	for _, id := range ids {
		m := p.registry.byID(id)
		ctx, cancel := context.WithTimeout(ctx, p.opts.requestTimeout)
		if m == nil {
			cancel()
			continue
		}
		if _, err := m.check(ctx); err != nil {
			p.registry.mu.Lock()
			p.registry.set.Lost(p.name, id)
			p.registry.mu.Unlock()
		}
		cancel()
	}
}

// mark has copies called incomplete. A full one is not: the volume counts as full then, unless another host has room.
// Background work never costs a volume a copy.
func (p *upload) mark(ctx context.Context, ids []format.ID) error {
	p.mu.Lock()
	i := slices.IndexFunc(ids, func(id format.ID) bool { return errors.Is(p.failed[id], objects.ErrFull) })
	var full error
	if i >= 0 {
		full = p.failed[ids[i]]
	}
	p.mu.Unlock()
	switch {
	case full != nil && reserve.IsBackground(ctx):
		return p.withdraw(ids, full)
	case full != nil && !p.policy.hasEnoughWithout(ids):
		err := p.addCopy(ctx)
		if err == nil && p.policy.hasEnoughWithout(ids) {
			return nil // it is sent to the new copy first
		}
		return p.withdraw(ids, join(full, err))
	}
	err := p.registry.change(ctx, func() (Change, bool) { return Change{Incomplete: ids}, true })
	if errors.Is(err, ErrChanged) {
		return nil
	}
	if err == nil {
		p.log.Warn("a copy of the volume does not take what is written, and is incomplete", "copies", ids, "err", p.reason(ids))
		p.wake.Notify()
	}
	return err
}

// withdraw has the PUT fail with an error, and these copies stay complete.
func (p *upload) withdraw(ids []format.ID, err error) error {
	p.registry.mu.Lock()
	defer p.registry.mu.Unlock()
	p.registry.set.Withdraw(p.name, ids)
	return err
}

func (p *upload) reason(ids []format.ID) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, id := range ids {
		if err := p.failed[id]; err != nil {
			return err
		}
	}
	return nil
}

// give stores the object in a copy. Its host may have the blocks already, in a replica of the log; then they don't cross the network again.
func (p *upload) give(ctx context.Context, c *copies.Client) error {
	if p.recipe != nil {
		if err := c.PutByRecipe(ctx, p.name.String(), p.recipe); !errors.Is(err, copies.ErrRecipe) {
			return err
		}
	}
	return c.Put(ctx, p.name.String(), p.b)
}
