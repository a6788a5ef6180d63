package mirror

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/volume/format"
)

// maxChanges is how many changes of the set one round makes.
const maxChanges = 3

// idleTurns is how much more rarely the copies are looked at while nothing is to be done about them.
const idleTurns = 4

// reconciler carries out the policy's decisions in the background. Apart from a recovery, only the reconciler removes copies.
type reconciler struct {
	*common
	auditor      *auditor
	heads        *heads
	policy       *policy
	rebuilder    *rebuilder
	recovery     *recovery
	registry     *registry
	requirements *requirements
	suspects     *suspects

	due     wait.Signal // a poll is due
	started sync.Once
	running sync.WaitGroup
}

// start runs the reconciler, unless it runs already.
func (r *reconciler) start() { r.started.Do(func() { r.running.Go(r.run) }) }

// run keeps the copies as they shall be, until the store is closed.
func (r *reconciler) run() {
	finished := make(chan struct{}, 1)
	busy, turns := false, 0 // a rebuild or an inspection runs
	r.poll()
	for turn := wait.Beat(r.opts.Every); ; {
		select {
		case <-r.wake:
		case <-r.due:
			r.poll()
		case <-turn:
			turn = wait.Beat(r.opts.Every)
			if turns++; r.settled.Load() && turns%idleTurns != 0 {
				continue
			}
			r.poll()
		case <-finished:
			busy = false
		case <-r.ctx.Done():
			return
		}
		r.applyChanges()
		if n, some := r.suspects.next(); some && !busy {
			busy = true
			r.running.Go(func() {
				r.auditor.inspect(r.ctx, n, true)
				finished <- struct{}{}
			})
		}
		m := r.policy.nextRebuild()
		r.settled.Store(m == nil && !busy && !r.policy.hasChange())
		if m != nil && !busy {
			busy = true
			r.running.Go(func() {
				m.failed.Store(0)
				if err := r.rebuilder.rebuild(r.ctx, m); err != nil && r.ctx.Err() == nil {
					m.failed.Store(time.Now().UnixNano())
					r.log.Info("a copy does not get what it lacks; trying again", "copy", m.id, "daemon", m.registered().Daemon, "err", err)
					r.wake.Notify() // it may have to be given up
					select {
					case <-time.After(r.opts.Every):
					case <-r.ctx.Done():
					}
				}
				finished <- struct{}{}
			})
		}
	}
}

// poll asks the control plane and the copies how they are.
func (r *reconciler) poll() {
	ctx, cancel := context.WithTimeout(r.ctx, r.opts.requestTimeout)
	defer cancel()
	err := r.registry.reload(ctx)
	if err != nil {
		r.log.Debug("look at the list of copies", "err", err)
	}
	r.registry.mu.Lock()
	unknown := err == nil && len(r.registry.set.Complete()) == 0
	r.registry.mu.Unlock()
	if unknown { // etcd was restored while the volume is served
		err = r.recovery.establish(ctx, false)
	}
	if err != nil && r.ctx.Err() == nil {
		r.log.Debug("the volume's copies", "err", err)
	}
	for _, m := range r.registry.all() {
		if c := m.registered(); c.Condition == Lost {
			r.registry.reset(m)
			if c.Complete {
				r.markLost(ctx, m, errors.New("its disk is gone"))
			}
			continue
		}
		seen := m.isSeen()
		err := r.auditor.checkHealth(ctx, m)
		m.syncFolder()
		if err == nil && m.unswept.Swap(false) {
			r.sweep()
		}
		if isGone(err) && (seen || m.registered().Complete) { // else it may be created just now
			r.registry.reset(m)
			if m.registered().Complete {
				r.markLost(ctx, m, err)
			}
		}
	}
}

// markLost has a copy called incomplete that is no longer on its disk.
func (r *reconciler) markLost(ctx context.Context, m *member, why error) {
	err := r.registry.change(ctx, func() (Change, bool) {
		return Change{Incomplete: []format.ID{m.id}}, r.policy.hasOtherComplete(m.id)
	})
	if err == nil {
		r.log.Warn("a copy of the volume is lost", "copy", m.id, "daemon", m.registered().Daemon, "err", why)
	}
}

// applyChanges makes the changes of the set that are due: a copy that lacks nothing is complete, one that is not needed goes, and one that has to be replaced gets a
// successor.
func (r *reconciler) applyChanges() {
	r.heads.requestIfOutdated()
	for range maxChanges {
		what, changed, audited := "", false, r.auditBeforeRemoval()
		err := r.registry.change(r.ctx, func() (c Change, wanted bool) {
			what, c, wanted = r.policy.nextChange()
			changed = wanted && (len(c.Remove) == 0 || r.policy.areAudited(audited))
			return c, changed
		})
		if err != nil && !errors.Is(err, ErrChanged) && r.ctx.Err() == nil {
			r.log.Info("the list of copies is not changed; trying again", "change", what, "err", err)
		}
		if err != nil || !changed {
			return
		}
		r.log.Info("the volume's copies have changed", "change", what)
		if what == "complete" {
			r.sweep()
		}
	}
}

// auditBeforeRemoval looks at the complete copies if one copy is to go, and returns those that have answered. The record does not prove what they have: they may have lost
// objects, or have damage of which only their daemons know. What is found keeps [policy.removable] from naming the copy again.
func (r *reconciler) auditBeforeRemoval() (all []*member) {
	r.registry.mu.Lock()
	_, some := r.policy.removable()
	r.registry.mu.Unlock()
	if !some {
		return nil
	}
	if _, err := r.requirements.current(r.ctx); err != nil || r.opts.Part != nil && !r.opts.Part.MayShrink(r.ctx) {
		return nil
	}
	for _, m := range r.registry.all() {
		if m.registered().Complete && m.answers() && r.auditor.audit(m) == nil {
			all = append(all, m)
		}
	}
	return all
}
