package replog

import (
	"fmt"
	"time"

	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/replog/core"
)

// Trim declares that no record below lsn is needed any more. lsn must be a record boundary, at
// most the commit LSN. An lsn at or below the current trim LSN changes nothing. New appends can
// use the space at once; on each replica, it is overwritten only after the replica has
// persisted the trim.
func (w *Writer) Trim(lsn uint64) error {
	var at format.TrimPoint
	for {
		done, err := w.trimStep(&at, lsn)
		if done || err != nil {
			return err
		}
	}
}

// trimStep moves at towards the record that ends at lsn, by up to headerStep records so that
// appends don't wait for long, and trims the log there. It reports whether the log is trimmed.
func (w *Writer) trimStep(at *format.TrimPoint, lsn uint64) (done bool, err error) {
	w.mu.Lock()
	defer w.unlockAndSend()
	trimmed := w.core.TrimPoint()
	if err := w.errLocked(); err != nil || lsn <= trimmed.LSN {
		return true, err
	}
	if at.LSN < trimmed.LSN || at.LSN == 0 {
		*at = trimmed
	}
	for range headerStep {
		if at.LSN >= lsn || at.LSN >= w.core.Commit() {
			break
		}
		h, err := format.DecodeHeader(w.mirror.At(at.LSN, format.HeaderSize))
		if err != nil {
			return false, fmt.Errorf("trim to LSN %d: the mirror at LSN %d: %w", lsn, at.LSN, err)
		}
		*at = format.TrimPoint{LSN: h.End(), Epoch: h.Epoch, CRC: h.CRC}
	}
	if at.LSN < lsn && at.LSN < w.core.Commit() {
		return false, nil
	}
	if at.LSN != lsn {
		return false, fmt.Errorf("trim to LSN %d: %w", lsn, core.ErrTrim)
	}
	err = w.core.Trim(*at)
	w.dispatch()
	w.signalChanged()
	if err != nil {
		return false, w.orClosed(err)
	}
	return true, nil
}

// keepTrim waits until every later open will find the newest trim point.
func (w *Writer) keepTrim() error {
	late := time.After(w.opts.DialTimeout)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.settling++ // so that each event is signalled
	defer func() { w.settling-- }()
	for w.core.Phase() == core.Open && !w.core.TrimKept() {
		changed := w.changed
		w.mu.Unlock()
		timeout := false
		select {
		case <-changed:
		case <-late:
			timeout = true
		}
		w.mu.Lock()
		if timeout || w.core.Stalled() {
			return fmt.Errorf("%w: log %s, LSN %d", ErrTrimLost, w.grant.Name, w.core.TrimPoint().LSN)
		}
	}
	return nil
}
