package pmemtest

import (
	"errors"
	"fmt"

	"github.com/gravenio/graven/pmemlog"
	"github.com/gravenio/graven/pmemlog/crc32c"
)

// memory is the [pmemlog.Memory] under a [Medium] of KindPmem. Its lines are in the cache,
// flushed, or persistent.
type memory struct{ m *Medium }

var _ pmemlog.Memory = memory{}

// Load implements [pmemlog.Memory].
func (c memory) Load(p []byte, off int64) error { return c.m.load(p, off) }

// Store implements [pmemlog.Memory].
func (c memory) Store(p []byte, off int64) error {
	c.m.access()
	return c.m.Arrive(p, off)
}

// Arrive stores p as a network card does, without the product's code. p may stay in the
// cache until a flush.
func (m *Medium) Arrive(p []byte, off int64) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.store(OpStore, p, off)
}

// Stream implements [pmemlog.Memory].
func (c memory) Stream(p []byte, off int64) error {
	if off%pmemlog.LineSize != 0 || len(p)%pmemlog.LineSize != 0 {
		return fmt.Errorf("pmemtest: stream of %d bytes to byte %d: both must be multiples of %d", len(p), off, pmemlog.LineSize)
	}
	c.m.access()
	c.m.mu.Lock()
	defer c.m.mu.Unlock()
	return c.m.store(OpStream, p, off)
}

// StreamSum implements [pmemlog.Memory].
func (c memory) StreamSum(p []byte, off int64, crc uint32) (uint32, error) {
	return crc32c.Update(crc, p), c.Stream(p, off)
}

// store writes p into the cache, or past it. Each line may survive a crash or not,
// independently of the others. The caller holds mu.
func (m *Medium) store(op Op, p []byte, off int64) error {
	if err := m.mayWrite(p, off); err != nil || len(p) == 0 {
		return err
	}
	m.keep(off, off+int64(len(p)))
	if op == OpStream { // the cached content of these lines is written back first
		m.send(off, off+int64(len(p)))
	}
	m.now.write(p, off)
	m.log(Event{Op: op, Off: off, Len: len(p)})
	for end := off + int64(len(p)); off < end; {
		n := min(end-off, Line-off%Line)
		m.writes = append(m.writes, write{off: off, n: int(n), sent: op == OpStream})
		off += n
	}
	return nil
}

// Flush implements [pmemlog.Memory]. What the cache holds of the lines is persistent after
// the next fence.
func (c memory) Flush(off, n int64) error {
	m := c.m
	m.access()
	m.mu.Lock()
	defer m.mu.Unlock()
	if err := errors.Join(m.check(off, int(n)), m.count()); err != nil {
		return err
	}
	m.send(off&^(Line-1), (off+n+Line-1)&^(Line-1))
	m.log(Event{Op: OpFlush, Off: off, Len: int(n)})
	return nil
}

// send marks the writes to whole lines as flushed. The caller holds mu.
func (m *Medium) send(from, to int64) {
	for i := range m.writes {
		if w := &m.writes[i]; w.off < to && from < w.end() {
			w.sent = true
		}
	}
}

// Fence implements [pmemlog.Memory].
func (c memory) Fence() error {
	m := c.m
	m.access()
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.commit(OpFence)
}

// short makes the shortest appends of tests go through the cache, and most others past it.
const short = 256

// Short implements [pmemlog.Memory].
func (c memory) Short() int { return short }

// Size implements [pmemlog.Memory].
func (c memory) Size() int64 { return c.m.Size() }

// Close implements [pmemlog.Memory].
func (c memory) Close() error { return nil }

// PMem returns the product's own medium, through which all accesses to a medium of KindPmem
// go; nil for other kinds.
func (m *Medium) PMem() *pmemlog.PMem { return m.pmem }

// Persist calls the product's medium. Only a medium of KindPmem supports it, PersistFeed
// and WriteBack.
func (m *Medium) Persist(spans []pmemlog.Span) error { return m.pmem.Persist(spans) }

// PersistFeed calls the product's medium.
func (m *Medium) PersistFeed(p []byte, f pmemlog.Feed) error { return m.pmem.PersistFeed(p, f) }

// Blocks returns false: no write waits for a disk.
func (m *Medium) Blocks() bool { return false }

// WriteBack calls the product's medium.
func (m *Medium) WriteBack(off, n int64) error { return m.pmem.WriteBack(off, n) }
