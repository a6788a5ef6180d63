package copies

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/scope"
)

// maxExcerpts is how many excerpts of checkpoints are in memory at a time.
const maxExcerpts = 4

// getLimited answers a GET whose grant is limited to a snapshot. The object exists. A refusal is an ErrRights, after which a gateway asks other
// copies and waits. It must not take the object for lost: this copy may only lack the checkpoints.
func (h *handler) getLimited(x *exchange, name format.Name, size int64) error {
	id, ok := format.ParseID(x.snapshot)
	if !ok {
		return fmt.Errorf("%w: its snapshot %.40q is no UUID", ErrRights, x.snapshot)
	}
	s, store := scope.Snapshot{Copy: x.copy.id, Volume: x.copy.volume, ID: id}, stored{h.disk, x.copy}
	switch err := h.guard.Allows(x.r.Context(), store, s, name); {
	case err == nil:
		return x.sendObject(name, size)
	case errors.Is(err, scope.ErrOutside) && (name.Kind == format.KindCheckpoint || name.Kind == format.KindCopy):
		return h.sendExcerpt(x, s, name)
	case errors.Is(err, scope.ErrOutside):
		return fmt.Errorf("%w: object %s: %w", ErrRights, name, err)
	default:
		return err
	}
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
