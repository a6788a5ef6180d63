package sim

import (
	"bytes"
	"hash/crc32"

	"github.com/gravenio/graven/pmemlog"
)

// lines is a disk used as persistent memory, with the product's own flushes and fences. It
// holds a pool whose rings network cards may write. A fence is a sync.
type lines struct{ *disk }

var _ pmemlog.Memory = lines{}

// memory returns the disk as a medium of persistent memory.
func (d *disk) memory() pmemlog.Medium { return pmemlog.NewPMem(lines{d}) }

// Load implements [pmemlog.Memory].
func (m lines) Load(p []byte, off int64) error {
	m.touched()
	return m.ReadAt(p, off)
}

// Store implements [pmemlog.Memory].
func (m lines) Store(p []byte, off int64) error {
	m.touched()
	return m.store(p, off, false)
}

// Stream implements [pmemlog.Memory].
func (m lines) Stream(p []byte, off int64) error {
	m.touched()
	m.send(off, int64(len(p)))
	return m.store(p, off, true)
}

// StreamSum implements [pmemlog.Memory].
func (m lines) StreamSum(p []byte, off int64, crc uint32) (uint32, error) {
	return crc32.Update(crc, crc32.MakeTable(crc32.Castagnoli), p), m.Stream(p, off)
}

// Flush implements [pmemlog.Memory].
func (m lines) Flush(off, n int64) error {
	m.touched()
	m.send(off, n)
	return nil
}

// Fence implements [pmemlog.Memory].
func (m lines) Fence() error {
	m.touched()
	return m.Sync()
}

// Short implements [pmemlog.Memory].
func (m lines) Short() int { return 256 }

// send marks what was stored in the cache lines of [off, off+n) as flushed.
func (d *disk) send(off, n int64) {
	from, to := off&^(pmemlog.LineSize-1), (off+n+pmemlog.LineSize-1)&^(pmemlog.LineSize-1)
	for i := range d.unsynced {
		if s := &d.unsynced[i]; s.off < to && from < s.off+int64(len(s.data)) {
			s.sent = true
		}
	}
}

// arrive stores what a network card writes. Bytes that are there already make no difference.
func (d *disk) arrive(p []byte, off int64) {
	now := make([]byte, len(p))
	if err := d.ReadAt(now, off); err != nil || bytes.Equal(now, p) {
		return
	}
	_ = d.store(p, off, false) // without power nothing is written
}

func (d *disk) touched() {
	if d.before != nil {
		d.before()
	}
}
