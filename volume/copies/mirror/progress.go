package mirror

import (
	"sync"
	"time"

	"github.com/gravenio/graven/volume/format"
)

// Progress says what is being copied to a copy that lacks it.
type Progress struct {
	Bytes int64         // left
	Left  time.Duration // that it will take; 0 if that is not known
	Err   error         // why it does not go on; nil if it does
}

// progress counts the bytes of one pass over the objects that a copy lacks.
type progress struct {
	mu         sync.Mutex
	copy       format.ID
	since      time.Time
	left, done int64
	err        error // of the copy's last pass
}

func (p *progress) begin(id format.ID, missing []format.Name, sizes map[format.Name]int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.copy != id || len(missing) == 0 {
		p.err = nil
	}
	p.copy, p.since, p.left, p.done = id, time.Now(), 0, 0
	for _, n := range missing {
		p.left += sizes[n]
	}
}

// copied counts an object, with its expected size and its true size.
func (p *progress) copied(expected, size int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.left, p.done = p.left-expected, p.done+size
}

func (p *progress) end(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.err = err
}

// now returns the copy of the last pass, and its progress.
func (p *progress) now() (format.ID, Progress) {
	p.mu.Lock()
	defer p.mu.Unlock()
	out := Progress{Bytes: p.left, Err: p.err}
	if p.done > 0 && p.left > 0 {
		out.Left = time.Duration(float64(time.Since(p.since)) * float64(p.left) / float64(p.done))
	}
	return p.copy, out
}
