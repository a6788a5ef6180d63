package copies

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/gravenio/graven/internal/volumes/partid"
	"github.com/gravenio/graven/volume/copies/scope"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// maxExcerpts is how many excerpts of checkpoints are in memory at a time.
const maxExcerpts = 4

// getLimited answers a GET whose grant is limited to a snapshot. The object exists. A refusal is an ErrRights, after which a gateway asks other
// copies and waits. It must not take the object for lost: this copy may only lack the checkpoints.
func (h *handler) getLimited(x *exchange, name format.Name, size int64) error {
	s, mask, err := h.limit(x, x.copy, name)
	switch {
	case err == nil:
		return x.send(size, func(p []byte, off int64) error {
			if err := h.disk.read(x.copy, name, off, p); err != nil {
				return err
			}
			return h.disk.applyMask(mask, x.copy, name, off, p)
		})
	case errors.Is(err, scope.ErrOutside) && (name.Kind == format.KindCheckpoint || name.Kind == format.KindCopy):
		return h.sendExcerpt(x, s, name)
	}
	return err
}

// limit returns the snapshot to which a grant is limited, and the mask of the blocks that this snapshot does not need.
// The error is an ErrRights if it does not need the object at all.
func (h *handler) limit(x *exchange, c *volumeCopy, name format.Name) (_ scope.Snapshot, mask *format.Mask, _ error) {
	s, store, err := h.scopeOf(x, c)
	if err == nil {
		mask, err = h.guard.Allows(x.r.Context(), store, s, name)
	}
	if errors.Is(err, scope.ErrOutside) {
		err = fmt.Errorf("%w: object %s: %w", ErrRights, name, err)
	}
	return s, mask, err
}

// applyMask masks the bytes of an object from off on.
func (d *Disk) applyMask(mask *format.Mask, c *volumeCopy, name format.Name, off int64, p []byte) error {
	if mask == nil {
		return nil
	}
	return mask.Apply(p, off, readerFunc(func(b []byte, at int64) (int, error) {
		if err := d.read(c, name, at, b); err != nil {
			return 0, err
		}
		return len(b), nil
	}))
}

// scopeOf returns the snapshot to which a grant is limited, and the objects that say what this snapshot needs.
func (h *handler) scopeOf(x *exchange, c *volumeCopy) (s scope.Snapshot, store scope.Objects, err error) {
	id, ok := format.ParseID(x.snapshot)
	if !ok {
		err = fmt.Errorf("%w: its snapshot %.40q is no UUID", ErrRights, x.snapshot)
	}
	if s = (scope.Snapshot{Copy: c.id, Volume: c.volume, ID: id, Further: partid.Of(c.id) != partid.First}); s.Further {
		return s, mapped{stored{h.disk, c}, h.firsts}, err
	}
	return s, stored{h.disk, c}, err
}

// listable returns which objects a client may see in a listing. A clone needs listings only to find objects in further parts.
func (h *handler) listable(x *exchange) (func(name string) bool, error) {
	if x.snapshot == "" {
		return func(string) bool { return true }, nil
	}
	s, store, err := h.scopeOf(x, x.copy)
	if err != nil || !s.Further {
		return nil, fmt.Errorf("%w: a clone may not list the objects of its origin", ErrRights)
	}
	shows, err := h.guard.Listable(x.r.Context(), store, s)
	return func(text string) bool {
		n, ok := format.ParseName(text)
		return ok && shows(n)
	}, err
}

// length returns how many bytes an object has. If the copy lacks an object that the client may need, an audit becomes due.
func (h *handler) length(x *exchange, name format.Name) (int64, error) {
	size, err := h.disk.length(x.copy, name)
	if errors.Is(err, objects.ErrNotExist) && h.mayNeed(x, x.copy, name) == nil {
		h.disk.missed(x.copy, name)
	}
	return size, err
}

// mayNeed returns an ErrRights if the grant is limited to a snapshot that does not need an object.
func (h *handler) mayNeed(x *exchange, c *volumeCopy, name format.Name) error {
	_, err := h.maskFor(x, c, name)
	return err
}

// maskFor is mayNeed for a caller that sends the object's bytes.
func (h *handler) maskFor(x *exchange, c *volumeCopy, name format.Name) (mask *format.Mask, err error) {
	if x.snapshot != "" {
		_, mask, err = h.limit(x, c, name)
	}
	return mask, err
}

// sendExcerpt answers with what a clone needs of a checkpoint.
func (h *handler) sendExcerpt(x *exchange, s scope.Snapshot, name format.Name) error {
	ctx := x.r.Context()
	select {
	case h.excerpts <- struct{}{}:
		defer func() { <-h.excerpts }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	b, err := h.guard.Excerpt(ctx, stored{h.disk, x.copy}, s, name)
	if err != nil {
		return err
	}
	return x.send(int64(len(b)), func(p []byte, off int64) error {
		copy(p, b[off:])
		return nil
	})
}

// stored is the objects of a copy, by their names.
type stored struct {
	d *Disk
	c *volumeCopy
}

// Get implements [scope.Objects].
func (s stored) Get(ctx context.Context, name string, off int64, p []byte) error {
	return s.d.folder.Get(ctx, path.Join(s.c.dir(), name), off, p)
}

// Tail implements [scope.Objects].
func (s stored) Tail(ctx context.Context, name string, most int64) ([]byte, error) {
	return s.d.folder.Tail(ctx, path.Join(s.c.dir(), name), most)
}

// List implements [scope.Objects].
func (s stored) List(ctx context.Context, prefix string, visit func(name string, size int64) error) error {
	dir := s.c.dir() + "/"
	return s.d.folder.List(ctx, dir+prefix, func(name string, size int64) error { return visit(strings.TrimPrefix(name, dir), size) })
}
