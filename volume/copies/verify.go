package copies

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// verify reads an object, and returns why it is not intact. pace is called before each read.
func (d *Disk) verify(c *volumeCopy, name format.Name, pace func(n int) error) error {
	size, err := d.length(c, name)
	if err != nil {
		return err
	}
	return format.VerifyAt(readerFunc(func(p []byte, off int64) (int, error) {
		if err := pace(len(p)); err != nil {
			return 0, err
		}
		if err := d.read(c, name, off, p); err != nil {
			return 0, err
		}
		return len(p), nil
	}), size, name)
}

// verifyNow reads an object while nobody can change it, and notes it if it is damaged. The error is ErrBusy if the object is being stored or deleted.
func (d *Disk) verifyNow(c *volumeCopy, name format.Name) error {
	file := path.Join(c.dir(), name.String())
	done, err := d.begin(file)
	if err != nil {
		return err
	}
	defer done()
	d.folder.Forget(file) // it may have been removed or replaced by hand
	if err = d.verify(c, name, func(int) error { return nil }); isWrong(err) {
		d.isDamaged(c, name.String())
	}
	return err
}

// isWrong reports whether an object's bytes are not its own.
func isWrong(err error) bool {
	return errors.Is(err, format.ErrCorrupt) || errors.Is(err, format.ErrVersion) || errors.Is(err, objects.ErrShort)
}

// readerFunc is an io.ReaderAt.
type readerFunc func(p []byte, off int64) (int, error)

// ReadAt implements io.ReaderAt.
func (f readerFunc) ReadAt(p []byte, off int64) (int, error) { return f(p, off) }

// verify lets a client that may only read have an object repaired. The agent takes nothing on trust.
func (h *handler) verify(x *exchange, name format.Name) error {
	if err := h.mayNeed(x, x.copy, name); err != nil {
		return err
	}
	err := h.disk.verifyNow(x.copy, name)
	if errors.Is(err, objects.ErrNotExist) {
		h.disk.missed(x.copy, name)
	}
	if isWrong(err) {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	if err == nil {
		x.moving()
		x.w.WriteHeader(http.StatusNoContent)
	}
	return err
}

// Verify has the agent read an object, and returns nil if the object is intact. Otherwise the error is ErrDamaged or one of [objects.Store], and the agent
// has the object repaired if its volume needs it.
func (c *Client) Verify(ctx context.Context, name string) error {
	return c.change(ctx, http.MethodGet, name+"/verify", nil, http.Header{})
}
