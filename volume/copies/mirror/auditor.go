package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"golang.org/x/sync/errgroup"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/needs"
	"github.com/gravenio/graven/volume/objects"
)

// auditor finds the objects that are missing or damaged in a copy, and records them in the registry.
type auditor struct {
	*common
	losses       *losses
	registry     *registry
	requirements *requirements
	suspects     *suspects
}

// audit finds out what a complete copy lacks now.
func (a *auditor) audit(m *member) error {
	ctx, cancel := context.WithTimeout(a.ctx, a.opts.requestTimeout)
	defer cancel()
	if err := a.checkHealth(ctx, m); err != nil {
		return err
	}
	_, err := a.compare(a.ctx, m, true)
	return err
}

// checkHealth asks a copy how it is, and notes its damaged objects.
func (a *auditor) checkHealth(ctx context.Context, m *member) error {
	damaged, err := m.check(ctx)
	a.registry.mu.Lock()
	defer a.registry.mu.Unlock()
	for _, text := range damaged {
		if n, ok := format.ParseName(text); ok && n.Volume == a.opts.Volume && !a.losses.isGivenUp(n) && (a.opts.Part == nil || a.opts.Part.Claims(n)) {
			a.registry.set.Damaged(m.id, n)
		}
	}
	return err
}

// compare finds out what a copy lacks: what the volume needs, and what any complete copy has, such as the objects for the next head. It returns the sizes
// of the objects. What a deleted volume needs takes long to find out, so without thorough that is done only if the copies differ.
func (a *auditor) compare(ctx context.Context, m *member, thorough bool) (wanted map[format.Name]int64, err error) {
	m.doubted.Store(false)
	defer func() {
		if err != nil {
			m.doubted.Store(true)
		}
	}()
	var needed *needs.Set // before the lists: a complete copy has got all of it by then
	if thorough || a.requirements.source.Load() != nil {
		if needed, err = a.requirements.current(ctx); err != nil && !errors.Is(err, errOpening) { // Measure has it compared again
			return nil, err
		}
	}
	if wanted, err = a.namesOfOthers(ctx, m); err != nil {
		return nil, err
	}
	a.registry.mu.Lock()
	for n := range a.registry.storing { // its PUT finds out whether the copy takes it; every other PUT of a listed object has ended
		delete(wanted, n)
	}
	for n := range a.registry.set.Unfinished() { // or failed, and the next one finds that out
		delete(wanted, n)
	}
	a.registry.mu.Unlock()
	has, err := a.names(ctx, m)
	if err != nil {
		return nil, fmt.Errorf("list the copy: %w", err)
	}
	if !thorough && needed == nil && !hasAll(has, wanted) { // what a deleted volume's clones no longer need must not be copied back
		return a.compare(ctx, m, true)
	}
	for n, size := range has {
		if other, ok := wanted[n]; ok && other != size {
			a.suspects.add(n)
		}
	}
	if a.losses.found(has) || a.losses.found(wanted) {
		a.registry.doubtAll()
	}
	if needed != nil {
		if m.registered().Complete { // another one may have missed a deletion
			maps.DeleteFunc(wanted, func(n format.Name, _ int64) bool { return !needed.Keeps(n) })
		}
		a.addNeeded(wanted, has, needed)
	}
	a.registry.mu.Lock()
	defer a.registry.mu.Unlock()
	if a.registry.members[m.id] != m {
		return nil, errors.New("the copy is no longer on its disk")
	}
	a.registry.set.Compared(m.id, maps.Keys(wanted), func(n format.Name) bool { _, ok := has[n]; return ok })
	return wanted, nil
}

// names lists a copy, and tells the volume's other parts.
func (a *auditor) names(ctx context.Context, m *member) (map[format.Name]int64, error) {
	complete := m.registered().Complete
	all, err := m.names(ctx)
	if err == nil && a.opts.Part != nil && a.opts.Part.Listed(all, complete) {
		a.registry.doubtAll()
	}
	return all, err
}

// survey implements [Store.Survey].
func (a *auditor) survey(ctx context.Context) bool {
	var g errgroup.Group
	for _, m := range a.registry.all() {
		if m.registered().Condition == Lost {
			continue
		}
		g.Go(func() error {
			if _, err := a.names(ctx, m); !isGone(err) {
				return err
			}
			return nil
		})
	}
	return g.Wait() == nil
}

// namesOfOthers returns what the other complete copies have. For an incomplete copy, one of them has to answer.
func (a *auditor) namesOfOthers(ctx context.Context, m *member) (map[format.Name]int64, error) {
	all, answered := map[format.Name]int64{}, m.registered().Complete
	failed := errors.New("no other copy is complete")
	for _, likely := range []bool{true, false} {
		for _, o := range a.registry.all() {
			if o == m || !o.registered().Complete || o.answers() != likely || !likely && answered {
				continue
			}
			names, err := a.names(ctx, o)
			if err != nil {
				failed = err
				continue
			}
			maps.Copy(all, names)
			answered = true
		}
	}
	if !answered {
		return nil, failed
	}
	return all, nil
}

// addNeeded adds what the volume needs to wanted, except for what was given up. An object that is too short is taken out of has.
func (a *auditor) addNeeded(wanted, has map[format.Name]int64, needed *needs.Set) {
	givenUp := a.losses.allGivenUp()
	for n, least := range needed.All {
		if size, ok := has[n]; ok && size < least {
			delete(has, n)
		}
		if !givenUp[n] {
			wanted[n] = max(wanted[n], least)
		}
	}
}

// inspect reads an object from all copies, and notes which are damaged.
func (a *auditor) inspect(ctx context.Context, n format.Name, repairs bool) {
	all, own := a.registry.sources(n)
	for _, m := range all {
		if f := m.folder.Load(); f != nil {
			f.Forget(n.String())
		}
		if !own || !repairs { // this gateway may not repair it
			_ = m.verify(ctx, n.String()) // the daemon has it repaired
			continue
		}
		b, err := m.whole(ctx, n.String())
		if errors.Is(err, objects.ErrNotExist) && m.registered().Complete {
			m.doubted.Store(true)
		}
		if err != nil {
			continue
		}
		if !format.IsAsBuilt(b, n) {
			a.log.Warn("an object is damaged in a copy of the volume, and is stored there anew", "copy", m.id, "daemon", m.registered().Daemon, "object", n)
			a.registry.mu.Lock()
			a.registry.set.Damaged(m.id, n)
			a.registry.mu.Unlock()
		}
	}
	a.suspects.remove(n)
}

func hasAll(has, wanted map[format.Name]int64) bool {
	for n := range wanted {
		if _, ok := has[n]; !ok {
			return false
		}
	}
	return true
}
