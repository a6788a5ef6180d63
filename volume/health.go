package volume

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/gravenio/graven/volume/internal/reserve"
	"github.com/gravenio/graven/volume/objects"
)

// health tracks the failures of the store.
type health struct {
	mu      sync.Mutex
	refused time.Time           // the start of the last PUT, if the store was full
	refusal error               // of the last PUT that has found the store full
	damaged map[string]string   // see Stats.Damaged
	lost    map[string]lostPart // by object name
	failing map[uint64]error    // by request number; see failingAfter
	number  uint64              // the last request number
}

// note records the result of a PUT that started at begun. It reports whether the store was full.
func (h *health) note(err error, begun time.Time) (full bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.refused, full = time.Time{}, errors.Is(err, objects.ErrFull)
	if full && !errors.Is(err, reserve.ErrMoving) {
		h.refused, h.refusal = begun, err
	}
	return full
}

// hasRoom records a deletion. Only the next PUT shows whether the store is still full.
func (h *health) hasRoom() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.refused = time.Time{}
}

// fullSince reports whether the last PUT started after moment and found the store full.
func (h *health) fullSince(moment time.Time) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.refused.After(moment)
}

// fail records that a request is still failing, and returns its number. The first call for a
// request passes 0.
func (h *health) fail(number uint64, err error) uint64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	if number == 0 {
		h.number++
		number = h.number
	}
	if h.failing == nil {
		h.failing = map[uint64]error{}
	}
	h.failing[number] = err
	return number
}

func (h *health) ended(number uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.failing, number)
}

// report returns the damaged objects, and the error of the request that has been failing longest.
func (h *health) report() (damaged map[string]string, failing error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.failing) > 0 {
		failing = h.failing[slices.Min(slices.Collect(maps.Keys(h.failing)))]
	}
	return maps.Clone(h.damaged), failing
}

// lostPart is a byte range of an object that has stayed unreadable despite retries.
type lostPart struct {
	why      error // objects.ErrNotExist, ErrShort, ErrUnreadable or ErrRefused
	from, to int64
}

// maxLost bounds health.lost. Reads of further lost objects go through all retries again.
const maxLost = 10 << 10

// isKnown reports whether an earlier read of the same range has failed for the same reason, and has
// used up its retries.
func (h *health) isKnown(name string, off, n int64, err error) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	l, known := h.lost[name]
	return known && errors.Is(err, l.why) && off < l.to && l.from < off+n
}

// found records that a range of an object was read. Other ranges may still be lost.
func (h *health) found(name string, off, n int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if l, known := h.lost[name]; known && (isMissing(l.why) || errors.Is(l.why, objects.ErrRefused) || off <= l.from && (l.to <= off+n || errors.Is(l.why, objects.ErrShort) && l.from < off+n)) {
		delete(h.lost, name)
	}
}

// lose records that a range of an object is lost.
func (h *health) lose(name string, part lostPart) {
	h.mu.Lock()
	defer h.mu.Unlock()
	old, known := h.lost[name]
	switch {
	case known && errors.Is(old.why, part.why):
		part.from, part.to = min(part.from, old.from), max(part.to, old.to)
	case !known && len(h.lost) == maxLost:
		return
	}
	if h.lost == nil {
		h.lost = map[string]lostPart{}
	}
	h.lost[name] = part
}

// DamagedError names an object in the store that is damaged or missing. errors.Is(err, ErrDamaged)
// is true for it.
type DamagedError struct {
	Object string // its name in the store
	Why    error
}

// Error implements error.
func (e *DamagedError) Error() string {
	return fmt.Sprintf("%v: object %s: %v", ErrDamaged, e.Object, e.Why)
}

// Unwrap returns ErrDamaged and the reason.
func (e *DamagedError) Unwrap() []error { return []error{ErrDamaged, e.Why} }

func (s *storeClient) noteDamage(name string, why error) {
	h := &s.health
	h.mu.Lock()
	_, known := h.damaged[name]
	if !known && len(h.damaged) < maxDamaged {
		if h.damaged == nil {
			h.damaged = map[string]string{}
		}
		h.damaged[name] = why.Error()
	}
	h.mu.Unlock()
	if !known {
		s.logger.Error("blocks can't be read: something in the store is damaged or missing", "what", name, "err", why)
	}
}

// maxDamaged bounds health.damaged.
const maxDamaged = 100
