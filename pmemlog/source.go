package pmemlog

import (
	"errors"

	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/pmemlog/media"
)

// readAhead is how many bytes of a ring that is not mapped are read at a time.
const readAhead = 256 << 10

// show calls look with the bytes in place. It returns media.ErrNoView if the medium doesn't
// support this, and a [FaultError] if a byte can't be accessed.
func (d *device) show(off, n int64, look func(b []byte) error) error {
	return d.medium.View(off, n, look)
}

// showRing is show for the replica's ring. The caller holds op.
func (r *Replica) showRing(look func(ring []byte) error) error {
	return r.pool.dev.show(r.entry.offset+format.RingOffset, int64(r.entry.capacity), look)
}

// unseen says whether show has failed because of the medium. The bytes may then be read
// through a buffer.
func unseen(err error) bool {
	if err == nil {
		return false
	}
	var fault *FaultError
	return errors.Is(err, media.ErrNoView) || errors.As(err, &fault)
}

// look calls read with the ring, in place if the medium supports it. After a fault it calls
// read again, with a ring that is read through a buffer: there, damage only makes the read
// of one record fail. The caller holds op.
func (r *Replica) look(read func(format.Source) error) error {
	err := r.showRing(func(b []byte) error { return read(format.Ring(b)) })
	if !unseen(err) {
		return err
	}
	return read(&window{read: r.pool.dev.readAt, ahead: readAhead, start: r.entry.offset + format.RingOffset, capacity: r.entry.capacity})
}

// window is a ring that is read through a buffer.
type window struct {
	read     func(p []byte, off int64) error // off is an offset in the pool
	ahead    int64                           // bytes per read, unless a caller needs more
	start    int64                           // offset of the ring in the pool
	capacity uint64
	buf      []byte // allocated when first needed
	at       int64  // ring offset of held
	held     []byte
	doubt    [2]int64 // range where reading ahead has failed; only the requested bytes are read there
}

// Capacity implements [format.Source].
func (w *window) Capacity() uint64 { return w.capacity }

// View implements [format.Source].
func (w *window) View(off int64, n int) ([]byte, error) {
	if from := off - w.at; from >= 0 && from+int64(n) <= int64(len(w.held)) {
		return w.held[from : from+int64(n)], nil
	}
	if ahead := min(int64(w.capacity)-off, max(w.ahead, int64(n))); off < w.doubt[0] || off >= w.doubt[1] {
		if err := w.fill(off, int(ahead)); err == nil {
			return w.held[:n], nil
		}
		w.doubt = [2]int64{off, off + ahead}
	}
	if err := w.fill(off, n); err != nil { // a bad place after the requested bytes must not make their read fail
		return nil, err
	}
	return w.held, nil
}

func (w *window) fill(off int64, n int) error {
	if cap(w.buf) < n {
		w.buf = make([]byte, n)
	}
	w.held = nil
	if err := w.read(w.buf[:n], w.start+off); err != nil {
		return err
	}
	w.at, w.held = off, w.buf[:n]
	return nil
}

// fresh reads from the medium itself, not from the system's page cache. The cache holds
// what has been written since the start, and so hides damage on a disk.
type fresh struct {
	dev      *device
	from, to int64 // range of the pool that was dropped from the cache; what the cache holds of it was read or written after that
}

// readAt drops the range from the cache, if it hasn't yet, and reads it.
func (f *fresh) readAt(p []byte, off int64) error {
	if off < f.from || off+int64(len(p)) > f.to {
		f.from = off &^ (media.CacheSpan - 1)
		f.to = min((off+int64(len(p))+media.CacheSpan-1)&^(media.CacheSpan-1), f.dev.medium.Size())
		f.dev.medium.DropCache(f.from, f.to-f.from)
	}
	return f.dev.readAt(p, off)
}
