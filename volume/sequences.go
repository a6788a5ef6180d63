package volume

import "sync"

// sequence is reads that follow one another on a disk. Requests that are under way together may come in any order.
type sequence struct {
	past        *Snapshot // nil for the disk
	first, next uint64    // where it has begun, and the end of its highest read, in bytes
	bytes       uint64    // that it has read
	asked       uint64    // up to where windows were asked for
	used        uint64    // when it was last continued, as a count of reads
}

// sequences finds the sequences among reads. A read that continues none begins one in the place of the one that was used longest ago.
type sequences struct {
	mu    sync.Mutex
	all   [16]sequence
	reads uint64
}

// outOfOrder is by how many times its length a read may miss the end of a sequence.
const outOfOrder = 32

// note takes a read. It returns the range of the disk that should be read ahead now, in windows of a width, and how long the sequence is. A sequence
// gets as much ahead as it has read, up to its share of the windows.
func (s *sequences) note(past *Snapshot, off, n, width, windows uint64) (from, to, length uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	q := s.find(past, off, n, streamWindows*width)
	q.next, q.bytes = max(q.next, off+n), q.bytes+n
	length = min(q.bytes, q.next-q.first)
	if length < max(width/4, 3*n) || 2*length < q.next-q.first { // or it skips more than it reads
		return 0, 0, length
	}
	sharing := uint64(1)
	for i := range s.all {
		if other := &s.all[i]; other != q && other.asked > 0 && s.goesOn(other) {
			sharing++
		}
	}
	most := min(streamWindows, max(2, windows/sharing)-1) // one is being read
	from, to = max(q.asked, q.next/width*width), (q.next+min(length, most*width)+width-1)/width*width
	q.asked = max(from, to)
	return from, to, length
}

// find returns the sequence that a read continues, or a new one.
func (s *sequences) find(past *Snapshot, off, n, far uint64) *sequence {
	s.reads++
	near, oldest, found := min(outOfOrder*n, far), &s.all[0], (*sequence)(nil)
	for i := range s.all {
		q := &s.all[i]
		if q.used > 0 && q.past == past && off+near >= q.next && off <= q.next+near && (found == nil || q.used > found.used) {
			found = q
		}
		if q.used < oldest.used {
			oldest = q
		}
	}
	if found == nil {
		found, *oldest = oldest, sequence{past: past, first: off, next: off}
	}
	found.used = s.reads
	return found
}

// comesTo reports whether a sequence has yet to read a window that was asked for.
func (s *sequences) comesTo(w *window) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range s.all {
		if q := &s.all[i]; q.past == w.past && q.next < (w.place+w.blocks)*block && w.place*block < q.asked && s.goesOn(q) {
			return true
		}
	}
	return false
}

// goesOn reports whether a sequence was continued lately.
func (s *sequences) goesOn(q *sequence) bool { return q.used+256 > s.reads }

// forget ends all sequences.
func (s *sequences) forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.all[:])
}
