package volume

import "sync"

// sequence is a stream of sequential reads. Concurrent requests may arrive in any order.
type sequence struct {
	snapshot    *Snapshot // nil for the live disk
	first, next uint64    // its start, and the end of its highest read, in bytes
	bytes       uint64    // read so far
	asked       uint64    // the end of its requested windows
	used        uint64    // the value of sequences.reads at its last read
}

// sequences detects sequential streams. A read that continues no sequence starts a new sequence,
// which replaces the least recently used sequence.
type sequences struct {
	mu    sync.Mutex
	all   [16]sequence
	reads uint64
}

// outOfOrder is how far a read may be from the end of its sequence, in multiples of its length.
const outOfOrder = 32

// note records a read. It returns the range to read ahead now, aligned to the windows' width, and
// the sequence's length. The read-ahead grows with that length, up to the sequence's share of the
// windows.
func (s *sequences) note(snapshot *Snapshot, off, n, width, windows uint64) (from, to, length uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	q := s.find(snapshot, off, n, streamWindows*width)
	q.next, q.bytes = max(q.next, off+n), q.bytes+n
	length = min(q.bytes, q.next-q.first)
	// Too short, or it skips more than it reads.
	if length < max(width/4, 3*n) || 2*length < q.next-q.first {
		return 0, 0, length
	}
	sharing := uint64(1)
	for i := range s.all {
		if other := &s.all[i]; other != q && other.asked > 0 && s.isActive(other) {
			sharing++
		}
	}
	most := min(streamWindows, max(2, windows/sharing)-1) // one window is being read
	from, to = max(q.asked, q.next/width*width), (q.next+min(length, most*width)+width-1)/width*width
	q.asked = max(from, to)
	return from, to, length
}

// find returns the sequence that a read continues, or a new sequence.
func (s *sequences) find(snapshot *Snapshot, off, n, far uint64) *sequence {
	s.reads++
	near, oldest, found := min(outOfOrder*n, far), &s.all[0], (*sequence)(nil)
	for i := range s.all {
		q := &s.all[i]
		if q.used > 0 && q.snapshot == snapshot && off+near >= q.next && off <= q.next+near && (found == nil || q.used > found.used) {
			found = q
		}
		if q.used < oldest.used {
			oldest = q
		}
	}
	if found == nil {
		found, *oldest = oldest, sequence{snapshot: snapshot, first: off, next: off}
	}
	found.used = s.reads
	return found
}

// willRead reports whether an active sequence has requested a window and has yet to read it.
func (s *sequences) willRead(w *window) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range s.all {
		if q := &s.all[i]; q.snapshot == w.snapshot && q.next < (w.place+w.blocks)*block && w.place*block < q.asked && s.isActive(q) {
			return true
		}
	}
	return false
}

// isActive reports whether a sequence was continued recently.
func (s *sequences) isActive(q *sequence) bool { return q.used+256 > s.reads }

// forget ends all sequences.
func (s *sequences) forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.all[:])
}
