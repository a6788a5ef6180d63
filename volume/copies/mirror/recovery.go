package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/volume/copies/internal/copyset"
	"github.com/gravenio/graven/volume/format"
)

// ErrNoCopy ends Begin in a recovery.
var ErrNoCopy = errors.New("no copy of the volume can be read: start one of the daemons that have them")

var errNoneComplete = errors.New("no copy of the volume is known to be complete")

// refusedError ends Begin.
type refusedError struct{ error }

// recovery determines the complete copies when the control plane does not know them, or they are all lost.
type recovery struct {
	*common
	heads    *heads
	registry *registry
}

// awaitComplete retries until a copy is known to be complete, or the recovery is refused.
func (r *recovery) awaitComplete(ctx context.Context, isNew bool) error {
	for told := false; ; told = true {
		err := r.establish(ctx, isNew)
		if err == nil {
			return nil
		}
		if refused := (*refusedError)(nil); errors.As(err, &refused) {
			return refused.error
		}
		if r.opts.GiveUp != nil && r.isFurtherAndUnreadable(ctx, err) {
			return ErrNoCopy
		}
		if !told {
			r.log.Warn("the volume's copies can't be used yet; retrying", "err", err)
		}
		if wait.Sleep(ctx, slowestPause) != nil {
			return join(err, context.Cause(ctx))
		}
	}
}

// isFurtherAndUnreadable reports whether this is a part that a recovery may give up, and no daemon offers a copy of it.
func (r *recovery) isFurtherAndUnreadable(ctx context.Context, failure error) bool {
	if r.opts.Part == nil || r.opts.Part.Claims(format.Name{Kind: format.KindCheckpoint}) {
		return false
	}
	offered := slices.DeleteFunc(r.registry.all(), func(m *member) bool { return !m.answers() })
	if errors.Is(failure, errNoneComplete) { // after another failure, the log may name copies that are not registered yet
		offered = slices.DeleteFunc(offered, func(m *member) bool { return isGone(r.check(ctx, m)) })
	}
	return len(offered) == 0
}

// check returns why a copy can't be read, or nil.
func (r *recovery) check(ctx context.Context, m *member) error {
	ctx, cancel := context.WithTimeout(ctx, r.opts.requestTimeout)
	defer cancel()
	_, err := m.check(ctx)
	return err
}

// establish finds out which copies are complete, if the control plane does not know: the volume is new, or etcd was restored to an earlier state.
func (r *recovery) establish(ctx context.Context, isNew bool) error {
	if err := r.registry.reload(ctx); err != nil { // only now, the grant is a gateway's
		return err
	}
	r.registry.mu.Lock()
	complete, record, named := r.registry.set.Complete(), r.registry.set.Record(), r.registry.set.Believed(r.heads.named)
	r.registry.mu.Unlock()
	switch {
	case len(complete) > 0 && r.opts.GiveUp != nil:
		return r.giveUp(ctx)
	case len(complete) > 0:
		return nil
	case len(named) == 0:
		if err := r.registerListed(ctx); err != nil {
			return err
		}
		if r.opts.GiveUp != nil {
			return r.withoutLog(ctx)
		}
		return r.findComplete(ctx, isNew, nil)
	}
	_, unknown := copyset.Restored(record, named)
	if len(unknown) > 0 {
		if err := r.registry.change(ctx, func() (Change, bool) { return Change{Adopt: unknown}, true }); err != nil {
			return err
		}
	}
	known := func(id format.ID) bool { return r.registry.members[id] != nil }
	err := r.registry.change(ctx, func() (Change, bool) {
		complete, _ = copyset.Restored(r.registry.set.Record(), named)
		complete = slices.DeleteFunc(slices.Clone(complete), func(id format.ID) bool { return !known(id) })
		return Change{Complete: complete}, len(complete) > 0
	})
	if err == nil && len(complete) == 0 {
		return fmt.Errorf("etcd was restored to an earlier state, and no daemon has copy %v, which the volume's log names: start the daemons that were used last", named)
	}
	return err
}

// registerListed registers the copies of a part again if a restore of etcd has left the part without
// any. No head names these copies yet, so only the earlier record says where they are.
func (r *recovery) registerListed(ctx context.Context) error {
	return r.registry.change(ctx, func() (Change, bool) {
		return Change{Adopt: r.registry.listed}, len(r.registry.members) == 0 && len(r.registry.listed) > 0
	})
}

// withoutLog is a recovery for which neither the record nor a log names complete copies. It takes the copies that
// were made after etcd's backup, and goes on without those whose daemon or disk is unavailable.
func (r *recovery) withoutLog(ctx context.Context) error {
	if err := r.registry.change(ctx, func() (Change, bool) { return Change{Discover: true}, true }); err != nil {
		return err
	}
	var lost []Copy
	readable := false
	for _, m := range r.registry.all() {
		switch err, c := r.check(ctx, m), m.registered(); {
		case err == nil:
			readable = true
		case isGone(err) || c.Condition == Lost:
		case c.Condition == Down || c.Condition == Failed:
			lost = append(lost, c)
		default: // only this host may be cut off
			return join(err, errNoneComplete)
		}
	}
	if !readable || len(lost) == 0 {
		return r.findComplete(ctx, false, nil)
	}
	return r.goOnWithout(ctx, lost)
}

// giveUp goes on without the copies that can't be read, if these are all complete ones.
func (r *recovery) giveUp(ctx context.Context) error {
	var lost []Copy
	all := r.registry.all()
	for _, m := range all {
		err := r.check(ctx, m)
		c := m.registered()
		if err == nil && c.Complete {
			return nil
		}
		if err != nil {
			lost = append(lost, c)
		}
	}
	if len(lost) == len(all) {
		return &refusedError{ErrNoCopy}
	}
	return r.goOnWithout(ctx, lost)
}

// goOnWithout gives up some copies, if the operator agrees.
func (r *recovery) goOnWithout(ctx context.Context, lost []Copy) error {
	if err := r.opts.GiveUp(ctx, lost); err != nil {
		return &refusedError{err}
	}
	ids := make([]format.ID, len(lost))
	for i := range lost {
		ids[i] = lost[i].ID
	}
	return r.findComplete(ctx, false, ids)
}

// findComplete finds out which copies are complete when neither the record nor a log says so: those with the most objects. They get from the others what only
// these have. The copies of a new volume are made first, and one that can't be reached gets everything later. Those that are lost leave the set.
func (r *recovery) findComplete(ctx context.Context, isNew bool, lost []format.ID) error {
	has, needed, most := map[format.ID]map[format.Name]int64{}, map[format.Name]int64{}, 0
	var errs []error
	for _, m := range r.registry.all() {
		if slices.Contains(lost, m.id) {
			continue
		}
		var err error
		if isNew {
			creating, cancel := context.WithTimeout(ctx, r.opts.requestTimeout)
			err = m.create(creating, false)
			cancel()
		}
		var names map[format.Name]int64
		if err == nil {
			names, err = m.names(ctx)
		}
		switch {
		case err == nil:
			has[m.id], most = names, max(most, len(names))
			maps.Copy(needed, names)
		case !isGone(err) && m.registered().Condition != Lost:
			errs = append(errs, err)
		}
	}
	if len(has) == 0 || len(errs) > 0 && (!isNew || most > 0) {
		return join(append(errs, errNoneComplete)...)
	}
	return r.registry.change(ctx, func() (c Change, wanted bool) {
		for id, names := range has {
			r.registry.set.Compared(id, maps.Keys(needed), func(n format.Name) bool { _, ok := names[n]; return ok })
			if len(names) == most {
				c.Complete = append(c.Complete, id)
			}
		}
		c.Incomplete, c.Remove = lost, lost
		return c, true
	})
}
