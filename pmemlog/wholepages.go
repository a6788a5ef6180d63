package pmemlog

import (
	"errors"

	"github.com/gravenio/graven/pmemlog/format"
)

// The system can change a part of a page only after it has read the page. So a write that ends within a page which is not in the
// cache waits for the disk, although all that follows the tail is free. Such a write is continued with zeroes up to the end of its page.

// mostCopied is how long a write may be that is copied as a whole to get its zeroes, in bytes. Of a longer one, only the last page is.
const mostCopied = 32 << 10

// putSpan writes records that don't cross the end of the ring. The caller holds op.
func (r *Replica) putSpan(lsn uint64, s Span) error {
	var err error
	if zeroes := r.zeroesAfter(lsn, s); zeroes > 0 {
		err = r.writePadded(s, zeroes)
	} else {
		err = r.pool.dev.writeAt(s.Bytes, s.Off)
	}
	if errors.Is(err, ErrUnwritable) {
		err = r.writePages(lsn, s.Bytes)
	}
	return err
}

// zeroesAfter returns how many zeroes complete the last page of a write; 0 if it needs none, or that place may hold anything of value.
func (r *Replica) zeroesAfter(lsn uint64, s Span) int {
	n := uint64(len(s.Bytes))
	used := uint64(s.Off+int64(n)) % damagePage
	end, zeroes := lsn+n, damagePage-used
	switch {
	case r.pool.dev.medium.Kind() != KindFile || used == 0 || n < used: // or the write before has brought the page into the cache
		return 0
	case zeroes > format.ToEnd(lsn, r.entry.capacity)-n || end+zeroes > r.slot.Trim.LSN+r.entry.capacity: // rule: zeroes only in free space
		return 0
	case !r.sealed || r.suspect || end < r.found: // records that are being rewritten stay as they are until their turn
		return 0
	}
	return int(zeroes)
}

func (r *Replica) writePadded(s Span, zeroes int) error {
	if len(s.Bytes) > mostCopied {
		whole := len(s.Bytes) + zeroes - damagePage
		if err := r.pool.dev.writeAt(s.Bytes[:whole], s.Off); err != nil {
			return err
		}
		s = Span{Off: s.Off + int64(whole), Bytes: s.Bytes[whole:]}
	}
	buf, ok := r.pool.dev.padded.Get().(*[mostCopied + damagePage]byte)
	if !ok {
		buf = new([mostCopied + damagePage]byte)
	}
	defer r.pool.dev.padded.Put(buf)
	padded := buf[:len(s.Bytes)+zeroes]
	clear(padded[copy(padded, s.Bytes):])
	return r.pool.dev.writeAt(padded, s.Off)
}
