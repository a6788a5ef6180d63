package pmemlog

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/gravenio/graven/pmemlog/media"
)

// device is a pool's medium, with two rules for the whole pool: one sync serves all callers
// that wait for one, and nothing is written after a failure.
type device struct {
	medium    media.Device
	persister media.Persister // for a medium whose writes are persistent when they return, so that a sync has nothing to do; else nil
	blocks    bool            // a write with persister may wait for a disk
	padded    sync.Pool       // buffers for writes that are completed to whole pages

	mu      sync.Mutex
	ended   sync.Cond // signals that a sync has ended
	running bool
	waiting int    // callers that wait for the next sync
	begun   uint64 // number of syncs begun
	done    uint64 // number of the last sync that succeeded

	failed atomic.Pointer[error]       // set once: the device is poisoned or closed
	tell   atomic.Pointer[func(error)] // to be called once when the device is poisoned; nil if there is none, or it was called
	recall func()                      // revokes all access to lent rings; called when the device fails
}

func newDevice(m Medium, recall func()) *device {
	d := &device{medium: media.AsDevice(m), recall: recall}
	d.ended.L = &d.mu
	if m.Kind() == KindPmem {
		d.persister = m.(media.Persister) // a medium of KindPmem without these methods is a bug, so panic
		d.blocks = d.persister.Blocks()
	}
	return d
}

// failure returns why nothing can be written any more, or nil.
func (d *device) failure() error {
	if err := d.failed.Load(); err != nil {
		return *err
	}
	return nil
}

// poison fails the device, unless it has failed before, and returns the first failure.
func (d *device) poison(op string, cause error) error {
	return d.fail(&PoisonedError{Op: op, Err: cause})
}

// readAt also works after writes have failed. If the bytes can't be read, it returns
// ErrUnreadable: on memory as on a disk, that is damage to one place.
func (d *device) readAt(p []byte, off int64) error {
	if err := d.medium.ReadAt(p, off); err != nil {
		return fmt.Errorf("%w, bytes %d to %d of the pool: %w", ErrUnreadable, off, off+int64(len(p)), err)
	}
	return nil
}

// writeAt writes p. Where the place can't be accessed, it has the medium rewrite whole
// pages, if the medium supports it. If only this place can't be written, it returns an
// [UnwritableError] and doesn't poison the device.
func (d *device) writeAt(p []byte, off int64) error {
	if err := d.failure(); err != nil {
		return err
	}
	err := d.medium.WriteAt(p, off)
	if OnePlace(err) && off%damagePage == 0 && len(p)%damagePage == 0 {
		if again := d.medium.Rewrite(p, off); !errors.Is(again, errors.ErrUnsupported) {
			err = again
		}
	}
	return d.wrote("write", err, off, int64(len(p)))
}

// wrote handles the result of a write of [off, off+n). A file system that has shut down
// fails each write as if only its place were bad, but it fails each sync, too.
func (d *device) wrote(op string, err error, off, n int64) error {
	if err == nil {
		return nil
	}
	if !OnePlace(err) {
		return d.poison(op, err)
	}
	if err := d.confirm(); err != nil { // rule: one place only while syncs succeed
		return err
	}
	return unwritable(err, off, n)
}

// confirm returns nil if the medium can still make writes persistent.
func (d *device) confirm() error {
	if d.persister == nil {
		return d.sync()
	}
	if err := d.medium.SyncFile(); err != nil {
		return d.poison("sync", err)
	}
	return d.failure()
}

// persist writes the spans and returns when they are persistent. No span may depend on
// another.
func (d *device) persist(spans []Span) error {
	if d.persister == nil {
		return d.writeAndSync(spans)
	}
	if err := d.failure(); err != nil {
		return err
	}
	err := d.persister.Persist(spans)
	if OnePlace(err) {
		return d.writeAndSync(spans) // one span at a time, to find the one that fails
	}
	return d.wrote("write", err, 0, d.medium.Size())
}

// persistFeed persists what f makes of p, on a medium with a persister. The caller must
// pass an error to fed, after it has released its locks: fed may call a function that waits
// for them.
func (d *device) persistFeed(p []byte, f Feed) error {
	if err := d.failure(); err != nil {
		return err
	}
	return d.persister.PersistFeed(p, f)
}

// fed handles the result of a persistFeed.
func (d *device) fed(err error) error {
	if err == nil {
		return nil
	}
	return d.wrote("write", err, 0, d.medium.Size())
}

func (d *device) writeAndSync(spans []Span) error {
	for _, s := range spans {
		if err := d.writeAt(s.Bytes, s.Off); err != nil {
			return err
		}
	}
	return d.sync()
}

// writeBack starts to persist what others have stored; the next persist completes it. It
// returns ErrWrongMedium if others can't store into the medium.
func (d *device) writeBack(off, n int64) error {
	if err := d.failure(); err != nil {
		return err
	}
	switch {
	case d.persister != nil:
		return d.wrote("flush", d.persister.WriteBack(off, n), off, n)
	case d.medium.Kind() == KindVolatile:
		return nil
	default:
		return notStored(d.medium.Kind())
	}
}

// settle makes a range persistent before it is read: a process that was killed, or a
// network card, may have left it in the CPU's cache. This costs about as much as reading
// the range. On media with a sync, the sync has done it. Where the memory can't be
// accessed, settle returns a [FaultError] and doesn't poison the device; the bytes before
// that place are persistent.
func (d *device) settle(off, n int64) error {
	if d.persister == nil {
		return nil
	}
	if err := d.failure(); err != nil {
		return err
	}
	err := d.persister.WriteBack(off, n)
	var fault *FaultError
	if err != nil && !errors.As(err, &fault) {
		return d.poison("flush", err)
	}
	return errors.Join(err, d.persist(nil))
}

// settlePast is settle, but it skips pages that can't be accessed.
func (d *device) settlePast(off, n int64) error {
	err := d.settle(off, n)
	var fault *FaultError
	if !errors.As(err, &fault) {
		return err
	}
	if err := d.failure(); err != nil {
		return err
	}
	next := max(off, fault.Off)&^(damagePage-1) + damagePage
	if next >= off+n {
		return nil
	}
	return d.settlePast(next, off+n-next)
}

// sync makes all writes persistent that returned before it was called. A sync that is
// already running may have missed some of them, so the caller waits for the next one. The
// first caller that waits carries it out for all.
func (d *device) sync() error {
	if d.persister != nil {
		return d.failure()
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for want := d.begun + 1; d.done < want; {
		if err := d.failure(); err != nil { // rule: poisoned
			return err
		}
		if d.running {
			d.waiting++
			d.ended.Wait()
			d.waiting--
			continue
		}
		d.lead()
	}
	return nil
}

// lead carries out one sync. It releases the lock meanwhile.
func (d *device) lead() {
	d.running = true
	d.begun++
	n := d.begun
	d.mu.Unlock()
	err := d.medium.Sync()
	d.mu.Lock()
	d.running = false
	if err != nil {
		_ = d.poison("sync", err)
	} else {
		d.done = n
	}
	d.ended.Broadcast()
}

// grow writes where a sparse medium may not have allocated space yet.
func (d *device) grow(p []byte, off int64) error {
	if err := d.failure(); err != nil {
		return err
	}
	return d.zeroed(d.medium.WriteAt(p, off), off, int64(len(p)))
}

// giveBack frees the space of a region that was zeroed and is not used, if the medium can.
// It ignores errors: the pool will use the space again.
func (d *device) giveBack(off, n int64) {
	if d.failure() == nil {
		_ = d.medium.GiveBack(off, n)
	}
}

// zeroed handles the result of zeroing.
func (d *device) zeroed(err error, off, n int64) error {
	if Full(err) {
		return fmt.Errorf("%w: %w", ErrNoSpace, media.Advise(err))
	}
	return d.wrote("zero", err, off, n)
}

// close makes all later writes and syncs fail with ErrClosed, waits for a running sync, and
// closes the medium.
func (d *device) close() error {
	err := ErrClosed
	d.failed.Store(&err)
	d.mu.Lock()
	for d.running {
		d.ended.Wait()
	}
	d.ended.Broadcast()
	d.mu.Unlock()
	return d.medium.Close()
}
