package replog

// releaseStep is how much memory is released under one lock, in bytes: a huge page.
const releaseStep = 2 << 20

// Release gives the memory of trimmed records back to the system; ReadAt no longer finds them. Appends take a little longer where they need
// that memory again. Up to most bytes of these records stay for replicas that still lack them; one that lacks more is filled anew.
// A mirror that is registered with an RDMA card keeps all its memory.
func (w *Writer) Release(most uint64) {
	for {
		more, closing := w.releaseSome(most)
		if closing != nil {
			<-closing
		} else if !more {
			return
		}
	}
}

// releaseSome reports whether more may be released, or returns a channel to wait for first.
func (w *Writer) releaseSome(most uint64) (more bool, closing <-chan struct{}) {
	w.mu.Lock()
	defer w.unlockAndSend()
	if w.errLocked() != nil || w.memory.IsAttached() {
		return false, nil
	}
	unneeded := w.core.Unneeded(most)
	w.dispatch()
	if closing := w.closing(); closing != nil { // a session that was cut still reads the mirror
		return true, closing
	}
	from := w.heldFrom()
	n := min(releaseStep-from%w.grant.Capacity%releaseStep, w.mirror.ToEnd(from))
	if from+n > unneeded || !w.memory.Release(from%w.grant.Capacity, n) {
		return false, nil
	}
	w.oldest = from + n
	return true, nil
}

// heldFrom returns the lowest LSN that the mirror still has. The writer's lock is held.
func (w *Writer) heldFrom() uint64 {
	tail := w.core.Tail()
	return max(w.oldest, tail-min(tail, w.grant.Capacity))
}

// Held returns how much memory the mirror takes, in bytes.
func (w *Writer) Held() uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.memory.IsAttached() {
		return w.grant.Capacity
	}
	return w.core.Tail() - w.heldFrom()
}
