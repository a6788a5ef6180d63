package objects

import (
	"os"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/volume/objects/direct"
)

// The kernel takes a random read next to cached pages for a sequence, and reads ahead. A folder therefore turns the
// kernel's read-ahead on only for files that are read in order. A sequential reader of a scattered disk may need it:
// that reader takes a few blocks at a time from each of many objects.
const (
	nearBytes = 16 << 10  // a read continues another read that has ended this close to it
	longRead  = 128 << 10 // a read of this length is a sequence by itself
	inOrder   = 3         // see pattern.score
)

// pattern tells sequential from random reads of a file.
type pattern struct {
	reads [8]struct{ off, end int64 } // the last read of each recent sequence; a merged object has several
	next  int                         // the entry that a new sequence replaces
	score int                         // from 0 to inOrder; it rises with each read that continues a sequence, and falls with each other read
	ahead bool                        // since the score has reached inOrder, and until it is 0
}

// note records a read, and reports whether ahead has changed.
func (p *pattern) note(off, n int64) (changed bool) {
	at := -1
	for i, r := range p.reads {
		switch {
		case r.end == 0:
		case r.off == off: // Get after Fetch
			return false
		case max(off-r.end, r.end-off) <= nearBytes:
			at = i
		}
	}
	if at < 0 {
		at, p.next, p.score = p.next, (p.next+1)%len(p.reads), max(p.score-1, 0)
	} else {
		p.score = min(p.score+1, inOrder)
	}
	if p.reads[at].off, p.reads[at].end = off, off+n; n >= longRead {
		p.score = inOrder
	}
	before := p.ahead
	p.ahead = p.score == inOrder || before && p.score > 0
	return p.ahead != before
}

// The kernel's read-ahead takes up to 1 MiB of the cache for each object. While a scattered sequence has few objects,
// it uses those pages soon, and their long reads make it up to twice as fast as direct reads of single blocks.
const (
	fewObjects  = 256
	spreadReads = 16 * fewObjects // after so many scattered reads, the objects are counted anew
)

// spread counts the objects that the recent scattered reads of a folder have touched.
type spread struct {
	mu             sync.Mutex
	round          int // of counting; an object has the last one that has counted it, plus one
	reads, objects int
	wasWide        bool // in the round before
}

// note records a read, and reports whether the reads touch more than a few objects.
func (s *spread) note(o *openObject) (isWide bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.reads++; s.reads > spreadReads {
		s.round, s.reads, s.objects, s.wasWide = s.round+1, 1, 0, s.objects > fewObjects
	}
	if o.counted <= s.round {
		o.counted, s.objects = s.round+1, s.objects+1
	}
	return s.wasWide || s.objects > fewObjects
}

// openObject is an object's file that stays open for reads.
type openObject struct {
	*os.File
	direct  *direct.File // the same with O_DIRECT, or nil
	counted int          // belongs to the folder's spread

	mu      sync.Mutex
	pattern pattern
}

func newOpenObject(file *os.File) *openObject {
	o := &openObject{File: file}
	o.advise()
	return o
}

// willRead adjusts the kernel's read-ahead before a read, and reports whether it is on.
func (o *openObject) willRead(off int64, n int) (ahead bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.pattern.note(off, int64(n)) {
		o.advise()
	}
	return o.pattern.ahead
}

// forgetPattern turns the kernel's read-ahead off, until reads continue each other again.
func (o *openObject) forgetPattern() {
	o.mu.Lock()
	defer o.mu.Unlock()
	wasAhead := o.pattern.ahead
	if o.pattern.score, o.pattern.ahead = 0, false; wasAhead {
		o.advise()
	}
}

// Close closes both files.
func (o *openObject) Close() error {
	if o.direct != nil {
		_ = o.direct.Close() // it was only read
	}
	return o.File.Close()
}

func (o *openObject) advise() {
	advice := unix.FADV_RANDOM
	if o.pattern.ahead {
		advice = unix.FADV_NORMAL
	}
	_ = control(o.File, func(fd int) error { return unix.Fadvise(fd, 0, 0, advice) }) // advice
}
