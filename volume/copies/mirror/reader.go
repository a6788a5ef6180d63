package mirror

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// quickRead is the size up to which a read of a copy that does not answer soon is given to another one, after soon.
const (
	quickRead = 1 << 20
	soon      = 2 * time.Second
)

// reader reads objects from the best copy, and from other copies if that read fails or is late.
type reader struct {
	*common
	registry *registry
	suspects *suspects

	whole   objects.Store // all copies; a single copy passes it every call that is no read
	gathers paces
}

// get implements [Store.Get].
func (r *reader) get(ctx context.Context, name string, off int64, p []byte) error {
	if f := r.registry.localCopy(name); f != nil && f.Get(ctx, name, off, p) == nil {
		return nil
	}
	quick := len(p) <= quickRead
	if quick && !objects.IsInBackground(ctx) && r.gatherOne(ctx, name, off, p) {
		return nil
	}
	return r.read(ctx, name, quick, func(ctx context.Context, o objects.Store) error {
		return o.Get(ctx, name, off, p)
	})
}

// tail implements [Store.Tail].
func (r *reader) tail(ctx context.Context, name string, most int64) (b []byte, err error) {
	err = r.read(ctx, name, false, func(ctx context.Context, o objects.Store) (err error) {
		b, err = o.Tail(ctx, name, most)
		return err
	})
	return b, err
}

// fetch implements [Store.Fetch].
func (r *reader) fetch(text string, off int64, p []byte) objects.Fetched {
	if f := r.registry.localCopy(text); f != nil {
		return f.Fetch(text, off, p)
	}
	n, ok := format.ParseName(text)
	if !ok {
		return objects.NotBegun
	}
	for _, m := range r.registry.localCopies(n.Volume) {
		if f := m.folder.Load(); f != nil {
			if got := f.Fetch(text, off, p); got != objects.NotBegun {
				return got
			}
		}
	}
	return objects.NotBegun
}

// read asks copies for an object until one has it. A permanent error of a copy counts only if no other one can give the object later.
func (r *reader) read(
	ctx context.Context, text string, quick bool, f func(context.Context, objects.Store) error,
) error {
	n, err := name(text)
	if err != nil {
		return err
	}
	all, own := r.registry.sources(n)
	if len(all) == 0 {
		return fmt.Errorf("no copy of volume %v is known", n.Volume)
	}
	lack := map[format.ID]bool{}
	var asked map[*member]bool
	if !own {
		asked = listed(all)
	}
	var damaged error
	var away []error
	r.steer(ctx, n, all)
	for i, m := range all {
		switch err := r.readFrom(ctx, m, quick && i+1 < len(all), f); {
		case err == nil:
			r.scheduleRepair(n, lack, damaged != nil)
			return nil
		case ctx.Err() != nil:
			return err
		case errors.Is(err, objects.ErrNotExist), m.isWrittenOff():
			lack[m.id] = true
		case errors.Is(err, objects.ErrShort), errors.Is(err, objects.ErrUnreadable), errors.Is(err, objects.ErrRefused):
			damaged = m.failure(err)
		default:
			away = append(away, m.failure(err))
		}
	}
	if away != nil {
		return join(away...)
	}
	r.registry.mu.Lock()
	known := !own || damaged != nil || r.registry.set.IsAbsent(lack)
	r.registry.mu.Unlock()
	switch {
	case !known, !own && r.confirmOrigins(ctx, n, asked) != nil:
		return fmt.Errorf("object %s: the list of copies may have changed, or none of them is known to be complete", text)
	case damaged != nil:
		return damaged
	}
	return fmt.Errorf("object %s: %w in any copy", text, objects.ErrNotExist)
}

// scheduleRepair has copies repaired that could not give an object that another copy has given. Their daemons have noticed a missing object themselves, which is
// what repairs the copies of an origin.
func (r *reader) scheduleRepair(n format.Name, lack map[format.ID]bool, damaged bool) {
	if damaged {
		r.suspects.add(n)
	}
	if len(lack) == 0 {
		return
	}
	r.registry.mu.Lock()
	defer r.registry.mu.Unlock()
	for id := range lack {
		if m := r.registry.members[id]; m != nil && m.registered().Complete && r.registry.set.Lack(id, n) == 0 {
			m.doubted.Store(true)
			r.wake.Notify()
		}
	}
}

// readFrom reads from one copy, in its folder if that is on this host. A quick read does not wait for long, since there are others to ask. Only the daemon can
// say that an object is absent: a folder looks like that, too, when its disk was emptied.
func (r *reader) readFrom(ctx context.Context, m *member, quick bool, f func(context.Context, objects.Store) error) error {
	if folder := m.folder.Load(); folder != nil && !folder.hangs() {
		err := f(ctx, folder)
		if err == nil || errors.Is(err, objects.ErrShort) || errors.Is(err, objects.ErrUnreadable) {
			return err
		}
		if quick && errors.Is(err, errHangs) { // its daemon has the same disk
			return err
		}
	}
	if quick {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, soon)
		defer cancel()
	}
	err := m.do(ctx, func(ctx context.Context, c *copies.Client) error { return f(ctx, c) })
	if quick && ctx.Err() != nil {
		m.noteAnswer(err)
	}
	return err
}
