package copies

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/reserve"
)

// LogPart is a part of a log.
type LogPart struct {
	Log          string // its ID
	Epoch, Nonce uint64 // in which a writer has the log open
	End          uint64 // LSN after the last record
}

// Log returns what reads payloads from a replica of a log, if that has all up to the end of the part, and was fenced last by that writer. read fills p with a
// part of the payload of the record at an LSN, without checking it.
type Log func(ctx context.Context, part LogPart) (read func(p []byte, lsn uint64, off int) error, err error)

// build answers a request for a segment whose blocks are in the daemon's replica of the volume's log, or in a stage.
func (h *handler) build(x *exchange, name format.Name) error {
	if size := x.r.ContentLength; size < 0 || size > format.MaxLink {
		return fmt.Errorf("%w: a recipe needs a Content-Length of at most %d", ErrRequest, format.MaxLink)
	}
	return h.storing(x, name, func() error {
		b := make([]byte, x.r.ContentLength)
		if _, err := io.ReadFull(x, b); err != nil {
			return fmt.Errorf("read the recipe: %w", err)
		}
		if _, staged := format.StageOf(b, name.Volume); staged {
			// The PUT that follows a failure finds any lasting cause.
			if err := h.disk.link(x.copy, name, b, x.class()); err != nil {
				return fmt.Errorf("%w: %w", ErrRecipe, err)
			}
			return nil
		}
		return h.disk.build(reserve.As(x.r.Context(), x.class()), x.copy, name, b, x.log)
	})
}

// build stores a segment by its recipe. The replica may have been overwritten, or damaged: the checksums of the segment decide.
func (d *Disk) build(ctx context.Context, c *volumeCopy, name format.Name, b []byte, log string) error {
	recipe, err := format.DecodeRecipe(b, name)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrRecipe, err)
	}
	if d.log == nil {
		return fmt.Errorf("%w: the agent has no logs", ErrRecipe)
	}
	read, err := d.log(ctx, LogPart{Log: log, Epoch: name.Epoch, Nonce: name.Nonce, End: recipe.End})
	if err != nil {
		return fmt.Errorf("%w: %w", ErrRecipe, err)
	}
	var unread error
	err = d.put(c, name, recipe.Size(), recipe.Object(func(p []byte, lsn uint64, off int) error {
		unread = read(p, lsn, off)
		return unread
	}), reserve.ClassOf(ctx))
	if unread != nil || errors.Is(err, ErrDamaged) {
		return fmt.Errorf("%w: %w", ErrRecipe, err)
	}
	if err == nil {
		d.built.Add(uint64(recipe.Size()))
	}
	return err
}
