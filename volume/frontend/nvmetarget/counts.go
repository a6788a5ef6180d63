package nvmetarget

import (
	"maps"
	"slices"
	"sync/atomic"

	"github.com/gravenio/graven/internal/volumes/roster"
)

// pathStates are the states that operators see, from the best to the worst; read-only.
var pathStates = []string{roster.PathActive, roster.PathSingle, roster.PathStandby, roster.PathUnavailable}

// Paths returns the state of each path by the ID of its mapping. Of two controllers for a mapping, the better counts.
func (t *Target) Paths() map[string]string {
	t.mu.Lock()
	controllers := slices.Collect(maps.Values(t.controllers))
	t.mu.Unlock()
	paths := map[string]string{}
	for _, c := range controllers {
		state := c.state()
		if state == "" {
			continue
		}
		id := c.mapping.ID.String()
		if other, ok := paths[id]; !ok || slices.Index(pathStates, state) < slices.Index(pathStates, other) {
			paths[id] = state
		}
	}
	return paths
}

// state is "" unless the controller has had its I/O queue, and so is a path of a host that has authenticated.
func (c *controller) state() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.io == nil:
		return ""
	case !c.readsANA && !c.isUnmapped: // also without a link: its next command makes the host reconnect
		return roster.PathSingle
	case c.path.state == unavailable, c.isUnmapped:
		return roster.PathUnavailable
	case c.path.mayForward():
		return roster.PathActive
	}
	return roster.PathStandby
}

// Counts are the figures of the newest target that has got them. The zero value is ready.
type Counts struct {
	Activations atomic.Uint64 // of paths
	Failures    atomic.Uint64 // of connections

	target atomic.Pointer[Target]
}

// Paths returns how many paths have each state.
func (c *Counts) Paths() map[string]int {
	counts := map[string]int{}
	for _, state := range pathStates {
		counts[state] = 0
	}
	if t := c.target.Load(); t != nil {
		for _, state := range t.Paths() {
			counts[state]++
		}
	}
	return counts
}
