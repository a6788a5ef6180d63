package replog

import (
	"fmt"

	"github.com/gravenio/graven/rdmaio"
)

// The mirror lies outside Go's heap: until a session is closed, a network card may read the
// mirror at its address.

// MemoryError is returned when this machine has too little memory for the log's mirror.
type MemoryError struct {
	Log      string // its name
	Capacity uint64 // of the ring, or the length of a short log, in bytes: the memory that the mirror needs
	Err      error
}

// Error says how much memory is needed and how to provide it.
func (e *MemoryError) Error() string {
	return fmt.Sprintf("replog: log %s needs %d bytes of memory here, because its writer keeps the whole log in memory: %v; "+
		"free memory, raise the limit (of the cgroup or container, or ulimit -v), or use a machine with more", e.Log, e.Capacity, e.Err)
}

// Unwrap returns the error of the operating system.
func (e *MemoryError) Unwrap() error { return e.Err }

func (w *Writer) mapMirror() error {
	room := w.opts.room()
	tight := checkRoom(w.grant.Capacity, room)
	m, err := (*rdmaio.Memory)(nil), tight
	if tight == nil || w.opts.Short {
		m, err = rdmaio.NewMemory(w.grant.Capacity)
	}
	if err != nil {
		return &MemoryError{Log: w.grant.Name, Capacity: w.grant.Capacity, Err: err}
	}
	w.memory, w.mirror, w.loadable = m, m.Bytes(), w.grant.Capacity
	if tight != nil {
		m.RefuseAttach(&MemoryError{Log: w.grant.Name, Capacity: w.grant.Capacity, Err: tight})
		w.loadable = room - min(room, shortReserve)
	}
	return nil
}

// shortReserve is the memory that the caller of a short log needs to make it shorter, in bytes.
const shortReserve = 32 << 20

// mayLoad ends the open if the records of a short log don't fit into memory.
func (w *Writer) mayLoad(n uint64) error {
	err := checkRoom(n, w.loadable)
	if err == nil {
		return nil
	}
	err = &MemoryError{Log: w.grant.Name, Capacity: n, Err: err}
	select {
	case w.refusals <- err:
	default: // the open ends with another one
	}
	return err
}

// unmapMirror releases the memory. No session reads it any more, and calls of the writer return
// ErrClosed.
func (w *Writer) unmapMirror() {
	w.mu.Lock()
	w.mirror = nil
	w.mu.Unlock()
	if err := w.memory.Close(); err != nil {
		w.opts.Log.Warn("releasing the memory of the log's mirror failed: it stays in use until this process ends", "log", w.grant.Name, "err", err)
	}
}
