package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/copies/internal/copyset"
	"github.com/gravenio/graven/volume/copies/parts"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/reserve"
	"github.com/gravenio/graven/volume/objects"
)

// writer stores and deletes objects in all copies.
type writer struct {
	*common
	heads    *heads
	policy   *policy
	registry *registry
}

// put implements [Store.PutByRecipe].
func (w *writer) put(ctx context.Context, text string, b, recipe []byte) error {
	n, err := name(text)
	if err != nil {
		return err
	}
	p := &upload{writer: w, name: n, b: b, recipe: recipe, failed: map[format.ID]error{}}
	w.registry.mu.Lock()
	w.registry.storing[n]++
	number := w.registry.set.Record().Number
	w.registry.mu.Unlock()
	err = w.makeRoom(ctx, number, p.run(ctx))
	w.registry.mu.Lock()
	defer w.registry.mu.Unlock()
	if w.registry.storing[n]--; w.registry.storing[n] == 0 {
		delete(w.registry.storing, n)
	}
	if err != nil {
		w.registry.set.Retry(n)
	}
	return err
}

// delete implements [Store.Delete].
func (w *writer) delete(ctx context.Context, text string) error {
	n, err := name(text)
	if err != nil {
		return err
	}
	w.registry.mu.Lock()
	var from []*member
	for id, m := range w.registry.members {
		if !w.registry.begun || slices.Contains(w.registry.set.Complete(), id) { // without a gateway, all of the volume goes
			from = append(from, m)
		}
	}
	w.registry.mu.Unlock()
	var errs []error
	done := false
	for _, m := range from {
		err := m.do(ctx, func(ctx context.Context, c *copies.Client) error { return c.Delete(ctx, text) })
		if f := m.folder.Load(); f != nil { // an open file keeps its space
			f.Forget(text)
		}
		if done = done || err == nil; err != nil {
			m.unswept.Store(true)
			errs = append(errs, err)
		}
	}
	if !done {
		return join(errs...)
	}
	w.registry.mu.Lock()
	defer w.registry.mu.Unlock()
	w.registry.set.Forget(n)
	return nil
}

// addCopy asks for another copy.
func (w *writer) addCopy(ctx context.Context) error {
	most := false
	err := w.registry.change(ctx, func() (Change, bool) {
		most = len(w.registry.members) >= w.registry.set.Most()
		return Change{Add: true}, !most && (w.registry.noDisk.IsZero() || time.Since(w.registry.noDisk) > time.Minute)
	})
	if errors.Is(err, ErrChanged) {
		return nil
	}
	if err != nil {
		return err
	}
	w.registry.mu.Lock()
	defer w.registry.mu.Unlock()
	switch {
	case w.registry.state.MinCopies < copyset.Wanted:
	case most:
		return fmt.Errorf("only one copy of the volume works, and it must have %d: start the daemons of the others", w.registry.state.MinCopies)
	case !w.registry.noDisk.IsZero():
		return fmt.Errorf("only one copy of the volume works, and it must have %d: %s", w.registry.state.MinCopies, w.registry.state.NoDisk)
	}
	return nil
}

// makeRoom is called when a PUT has failed that began with this number of the set. If disks were full, makeRoom asks for another copy, and adds to the
// error whether a later PUT will find room.
func (w *writer) makeRoom(ctx context.Context, number uint64, failed error) error {
	if !errors.Is(failed, objects.ErrFull) {
		return failed
	}
	w.registry.mu.Lock()
	wanted := w.policy.wantsCopy()
	w.registry.mu.Unlock()
	if wanted {
		if err := w.addCopy(ctx); err != nil {
			w.log.Debug("no copy is added for the copy on a full disk", "err", err)
		}
	}
	w.wake.Notify()
	w.registry.mu.Lock()
	defer w.registry.mu.Unlock()
	if w.registry.set.Record().Number != number || w.policy.isMoving() {
		return fmt.Errorf("%w; %w", failed, reserve.ErrMoving)
	}
	return failed
}

// load implements [Store.Load].
func (w *writer) load(class reserve.Class) (l parts.Load) {
	w.registry.mu.Lock()
	defer w.registry.mu.Unlock()
	complete, available := 0, 0
	for _, m := range w.registry.members {
		if !m.registered().Complete {
			continue
		}
		if complete++; m.answers() {
			available++
		}
		l.Local, l.Tight = l.Local || m.folder.Load() != nil, l.Tight || m.answers() && m.isTight()
		if free, size := m.room(class); size > 0 {
			if l.Size == 0 || free < l.Free {
				l.Fullest, l.Free, l.Size = m.disk, free, size
			}
			l.Smallest = min(cmp.Or(l.Smallest, size), size)
		}
	}
	l.Usable, l.Healthy = available > 0, available == complete && available >= copyset.Wanted
	l.Degraded = available < min(w.registry.set.Wanted(), len(w.registry.members))
	return l
}
