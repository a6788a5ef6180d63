package mirror

import (
	"sync"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/volume/format"
)

// maxSuspects is how many objects wait for a check. The daemons' scrubs, or the next reads, find the others.
const maxSuspects = 1 << 10

// suspects are the objects that the auditor must check in all copies.
type suspects struct {
	added wait.Signal

	mu    sync.Mutex
	names map[format.Name]bool
}

func newSuspects(added wait.Signal) *suspects {
	return &suspects{added: added, names: map[format.Name]bool{}}
}

func (s *suspects) add(n format.Name) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.names) < maxSuspects {
		s.names[n] = true
	}
	s.added.Notify()
}

// next returns any of the objects. The object stays a suspect until it is removed.
func (s *suspects) next() (format.Name, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for n := range s.names {
		return n, true
	}
	return format.Name{}, false
}

func (s *suspects) remove(n format.Name) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.names, n)
}
