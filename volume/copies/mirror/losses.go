package mirror

import (
	"maps"
	"sync"
	"time"

	"github.com/gravenio/graven/volume/format"
)

// losses remembers the needed objects that no copy has intact.
type losses struct {
	mu      sync.Mutex
	since   map[format.Name]time.Time // when the loss was first seen
	givenUp map[format.Name]bool      // missing in all copies, and no longer expected in any
}

func newLosses() *losses {
	return &losses{since: map[format.Name]time.Time{}, givenUp: map[format.Name]bool{}}
}

// giveUp notes that an object is missing, or else damaged, in all copies. It reports whether that has lasted for the delay.
func (l *losses) giveUp(n format.Name, missing bool, delay time.Duration) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.since[n].IsZero() && (len(l.since) < maxSuspects || missing) { // a copy from an older image can lack more, but no more than the volume has
		l.since[n] = time.Now()
	}
	isDue := l.givenUp[n] || !l.since[n].IsZero() && time.Since(l.since[n]) >= delay
	if isDue && missing {
		l.givenUp[n] = true
	}
	return isDue
}

// resolved says that a rebuild no longer waits for an object.
func (l *losses) resolved(n format.Name) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.since, n)
}

// found reports whether a listing has objects that were given up. All copies need these objects again.
func (l *losses) found(listed map[format.Name]int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	before := len(l.givenUp)
	maps.DeleteFunc(l.givenUp, func(n format.Name, _ bool) bool { _, ok := listed[n]; return ok })
	return len(l.givenUp) < before
}

func (l *losses) isGivenUp(n format.Name) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.givenUp[n]
}

func (l *losses) allGivenUp() map[format.Name]bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return maps.Clone(l.givenUp)
}
