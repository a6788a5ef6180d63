package replog

import (
	"errors"
	"fmt"

	"github.com/gravenio/graven/pmemlog/format"
)

// ErrOverwritten is returned by ReadAt when newer records have taken the place of the bytes in
// the mirror.
var ErrOverwritten = errors.New("replog: the record is no longer in the mirror")

const (
	copyStep   = 64 << 10 // bytes that ReadAt copies under one lock
	headerStep = 64       // headers that Headers and Trim read under one lock
)

// Done returns a channel that is closed when the writer acknowledges nothing any more: it was
// closed, or another writer has taken over. Err returns the reason.
func (w *Writer) Done() <-chan struct{} { return w.ended.Done() }

// ReadAt copies payload bytes of the record at lsn, from offset off in the payload on, without
// checking them. lsn must be that of a record which this writer has appended, or found at its
// open. It also works below the trim LSN, until newer records have overwritten the bytes or they are
// released; then it returns ErrOverwritten.
func (w *Writer) ReadAt(p []byte, lsn uint64, off int) error {
	for from := lsn + format.HeaderSize + uint64(off); len(p) > 0; {
		n := min(len(p), copyStep)
		if err := w.copyOut(p[:n], from); err != nil {
			return fmt.Errorf("read %d bytes at LSN %d: %w", n, from, err)
		}
		p, from = p[n:], from+uint64(n)
	}
	return nil
}

func (w *Writer) copyOut(p []byte, from uint64) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch tail := w.core.Tail(); {
	case w.closed:
		return ErrClosed
	case from+uint64(len(p)) > tail || uint64(len(p)) > w.mirror.ToEnd(from):
		return errors.New("no record is there")
	case from < w.oldest || tail > from+w.grant.Capacity:
		return ErrOverwritten
	}
	copy(p, w.mirror.At(from, len(p)))
	return nil
}

// Headers calls visit with the header of each committed data record from lsn on, like Read, but
// reads no payloads: it costs a fraction of Read's time.
func (w *Writer) Headers(lsn uint64, visit func(h format.Header) error) (uint64, error) {
	end, err := w.readable()
	if err != nil {
		return lsn, err
	}
	var step [headerStep]format.Header
	for lsn < end {
		headers, err := w.headersAt(step[:0], lsn, end)
		if err != nil {
			return lsn, err
		}
		for i := range headers {
			if headers[i].Kind == format.KindData {
				if err := visit(headers[i]); err != nil {
					return lsn, err
				}
			}
			lsn = headers[i].End()
		}
	}
	return lsn, nil
}

// headersAt appends headers to hs up to its capacity.
func (w *Writer) headersAt(hs []format.Header, lsn, end uint64) ([]format.Header, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.closed {
		return nil, ErrClosed
	}
	if trim := w.core.TrimPoint().LSN; lsn < trim {
		return nil, fmt.Errorf("read at LSN %d: %w: it begins at LSN %d", lsn, ErrTrimmed, trim)
	}
	for lsn < end && len(hs) < cap(hs) {
		h, err := w.headerAt(lsn)
		if err != nil {
			return nil, err
		}
		hs, lsn = append(hs, h), h.End()
	}
	return hs, nil
}

// headerAt returns the header of the record that begins at lsn. The writer's lock is held.
func (w *Writer) headerAt(lsn uint64) (format.Header, error) {
	var h format.Header
	err := format.ErrLSN
	if lsn%format.Align == 0 {
		h, err = format.DecodeHeader(w.mirror.At(lsn, format.HeaderSize))
	}
	if err != nil || h.LSN != lsn || h.Size() > w.mirror.ToEnd(lsn) { // a payload may contain bytes that look like a header
		return h, fmt.Errorf("read at LSN %d: no record begins there", lsn)
	}
	return h, nil
}
