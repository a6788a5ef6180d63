package image

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
)

// ErrNoRoom means that an image does not fit into the store.
var ErrNoRoom = errors.New("it does not fit")

// BoundedDisk is a disk that takes only a number of bytes.
type BoundedDisk struct {
	Disk
	Most  uint64
	Place string // where the bytes go, for messages
	Hint  string // for a refusal; "" for the usual hint

	// MakeRoom, unless nil, is called once, before more than Crowded bytes are written.
	Crowded  uint64
	MakeRoom func(context.Context) error

	// Compress, unless nil, compresses what was written, and returns how many bytes it has saved in all its calls.
	// It is called after Step bytes, and before the room runs out. Saved bytes count as room.
	Step     uint64
	Compress func(context.Context) (saved uint64, _ error)

	mu      sync.Mutex
	written uint64
	plain   uint64 // bytes since the last call of Compress
	saved   uint64
	err     error
}

// Write implements nbd.Disk.
func (d *BoundedDisk) Write(ctx context.Context, p []byte, off uint64) error {
	if err := d.count(ctx, uint64(len(p))); err != nil {
		return err
	}
	return d.Disk.Write(ctx, p, off)
}

func (d *BoundedDisk) count(ctx context.Context, n uint64) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.written += n
	if d.err == nil && d.mustCompress() {
		d.saved, d.err = d.Compress(ctx)
		d.plain = 0
	}
	d.plain += n
	switch {
	case d.err != nil:
	case d.taken() > d.Most:
		d.err = d.noRoom()
	case d.taken() > d.Crowded && d.MakeRoom != nil:
		d.err, d.MakeRoom = d.MakeRoom(ctx), nil
	}
	return d.err
}

// taken returns the room that the written bytes take.
func (d *BoundedDisk) taken() uint64 { return d.written - min(d.written, d.saved) }

// minCompressed is the least number of bytes for which Compress is called.
const minCompressed = 1 << 20

// mustCompress reports whether the uncompressed bytes are a whole step, or more than the room that is left.
func (d *BoundedDisk) mustCompress() bool {
	return d.Compress != nil && d.plain >= max(minCompressed, min(d.Step, d.Most-min(d.Most, d.taken())))
}

func (d *BoundedDisk) noRoom() error {
	return fault.WithHint(fmt.Errorf("%w: there is room for %s in %s", ErrNoRoom, words.Size(d.Most), d.Place), "%s", cmp.Or(d.Hint,
		"free space there, add disks, or choose another store; if the store compresses data or grows by itself, add --no-space-check"))
}

// Failure returns why writes were refused, which qemu-img does not pass on.
func (d *BoundedDisk) Failure() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.err
}

// WantFit returns an error if the image has more data than a place has room for. It reads the
// image, to leave out the zeroes among the data.
func (im *Image) WantFit(ctx context.Context, room uint64, place string) error {
	to := &BoundedDisk{Disk: nowhere(im.DiskSize()), Most: room, Place: place}
	if im.Diff != nil {
		return fmt.Errorf("%s has %s of data: %w", im.Name, words.Size(im.Data), to.noRoom())
	}
	trial := *im
	err := trial.CopyTo(ctx, to, new(atomic.Uint64))
	if _, err := im.file.Seek(0, io.SeekStart); err != nil {
		return err
	}
	if to.Failure() != nil {
		return fmt.Errorf("%s has up to %s of data: %w", im.Name, words.Size(im.Data), to.Failure())
	}
	return err
}

// nowhere is a disk of this size that keeps nothing.
type nowhere uint64

func (n nowhere) Size() uint64                                   { return uint64(n) }
func (nowhere) Read(_ context.Context, p []byte, _ uint64) error { clear(p); return nil }
func (nowhere) Write(context.Context, []byte, uint64) error      { return nil }
func (nowhere) Zero(context.Context, uint64, uint64) error       { return nil }
func (nowhere) Discard(context.Context, uint64, uint64) error    { return nil }
func (nowhere) Resize(context.Context, uint64) error             { return nil }
