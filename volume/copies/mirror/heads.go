package mirror

import (
	"slices"

	"github.com/gravenio/graven/volume/format"
)

// heads tracks which copies the heads in the volume's log name. The registry's lock guards it.
type heads struct {
	*common
	registry *registry

	request func()      // has the gateway commit another head
	named   []format.ID // by the newest head
	naming  []format.ID // by the last head that was begun
}

// begin takes what the gateway has read in the log; see [Store.Begin].
func (h *heads) begin(named []format.ID, renamed, sweep func()) {
	h.registry.mu.Lock()
	defer h.registry.mu.Unlock()
	h.registry.begun, h.named, h.request, h.sweep = true, named, renamed, sweep
	h.registry.set.Named(named)
}

// toName implements [Store.ToName].
func (h *heads) toName() []format.ID {
	h.registry.mu.Lock()
	defer h.registry.mu.Unlock()
	ids := h.registry.set.ToName()
	h.registry.set.Naming(ids)
	h.naming = ids
	return ids
}

// survivesRestore reports whether a copy would be called complete after a restore of etcd, by this gateway or the next one.
func (h *heads) survivesRestore(id format.ID) bool {
	h.registry.mu.Lock()
	defer h.registry.mu.Unlock()
	return slices.Contains(h.named, id) || slices.Contains(h.naming, id) || slices.Contains(h.registry.set.Believed(nil), id)
}

// committed implements [Store.Named].
func (h *heads) committed(ids []format.ID) {
	h.registry.mu.Lock()
	defer h.registry.mu.Unlock()
	h.named = ids
	h.registry.set.Named(ids)
	h.wake.Notify()
}

// isOutdated implements [Store.MustName].
func (h *heads) isOutdated() bool {
	h.registry.mu.Lock()
	defer h.registry.mu.Unlock()
	return !h.registry.set.IsNamed()
}

// requestIfOutdated has the next head made if it has to name others.
func (h *heads) requestIfOutdated() {
	if h.isOutdated() {
		h.request()
	}
}
