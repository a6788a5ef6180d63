package mirror

import (
	"context"
	"time"

	"github.com/gravenio/graven/internal/volumes/headroom"
	"github.com/gravenio/graven/volume/internal/reserve"
)

// fullBelow is the free space below which a disk is asked before each segment. A disk that was full needs as much to count as one that is not, or
// half of its size.
const fullBelow = 1 << 30

// room returns the disk's free bytes, without those that a PUT of the class has to leave besides the reserve.
func (m *member) room(class reserve.Class) (free, size uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if kept := max(m.forGuests, headroom.Of(m.size)) - headroom.Of(m.size); class == reserve.Background {
		return m.free - min(m.free, kept), m.size
	}
	return m.free, m.size
}

// reserve is fits for an object that is sent now.
func (m *member) reserve(ctx context.Context, n int) error {
	err := m.fits(ctx, n)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.checked = (time.Time{}); err == nil && reserve.Halves(ctx, n) > 0 {
		m.free -= min(m.free, uint64(n)) // until the disk is asked again
	}
	return err
}

// fits returns an ErrFull if an object of n bytes would leave too little of the disk.
func (m *member) fits(ctx context.Context, n int) error {
	halves := reserve.Halves(ctx, n)
	if halves == 0 {
		return nil
	}
	const justNow = 5 * time.Millisecond
	free, _ := m.room(reserve.ClassOf(ctx))
	m.mu.Lock()
	asks := free < fullBelow && (m.options.Part == nil || time.Since(m.checked) > justNow)
	m.mu.Unlock()
	if asks {
		if _, err := m.check(ctx); err != nil {
			return err
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case m.size > 0 && m.free < uint64(n)+reserve.Bytes(m.size, halves):
		return &daemonError{m.copy.Daemon, reserve.ErrReached}
	case m.size > 0 && m.free < uint64(n)+m.forGuests && reserve.IsBackground(ctx):
		return &daemonError{m.copy.Daemon, reserve.ErrForGuests}
	}
	return nil
}

// isFull reports whether the disk has no room for the guest's writes, or for the copy's rebuild.
func (m *member) isFull() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.full || m.isStopped()
}

func (m *member) isTight() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.tight
}

func (m *member) setFull() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.full = true
}
