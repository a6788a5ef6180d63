package format

import "encoding/binary"

// The top of the map has a reference for each 2 MiB of the disk: 64 MiB for the largest one, even if it is empty. But most references are holes, or
// follow the one before. So a short checkpoint has two words for each [Run] of several, and is never longer than another one.
// Only short checkpoints are written. Stores still hold long ones, which have one word for each reference.

// runsOf calls f for each run of references.
func runsOf(refs []Ref, f func(first Ref, n int)) {
	for len(refs) > 0 {
		n := Run(refs)
		f(refs[0], n)
		refs = refs[n:]
	}
}

// CountRuns works out how long a new checkpoint is, for [Checkpoint.Bytes]. Call it when the references are complete.
func (c *Checkpoint) CountRuns() {
	c.words, c.isVersion1 = 0, false
	runsOf(c.Pages, func(_ Ref, n int) { c.words += min(n, 2) })
}

// appendRefs appends the references to the pages.
func (c *Checkpoint) appendRefs(b []byte) []byte {
	le := binary.LittleEndian
	runsOf(c.Pages, func(first Ref, n int) {
		if b = le.AppendUint64(b, uint64(first)); n > 1 {
			b = le.AppendUint64(b, uint64(n))
		}
	})
	return b
}

// decodeRefs reads the references to the pages, which b has and nothing else. It returns false if they are not those of a disk of this size.
func (c *Checkpoint) decodeRefs(b []byte, isShort bool) bool {
	c.Pages, c.words = make([]Ref, PagesOf(c.Size)), len(b)/8
	n, single := 0, false // single: the word before was a reference
	for ; len(b) > 0; b = b[8:] {
		word := Ref(binary.LittleEndian.Uint64(b))
		if word.check(KindPages) {
			if n == len(c.Pages) {
				return false
			}
			c.Pages[n], n, single = word, n+1, true
			continue
		}
		if !isShort || !single || uint64(word)-1 > uint64(len(c.Pages)-n) {
			return false
		}
		first, more := c.Pages[n-1], int(word)-1
		if first.Stored() && first.Block()+more >= MaxBlocks {
			return false
		}
		for i := 0; i < more && first != Hole; i++ { // the memory of holes stays untouched
			c.Pages[n+i] = first.Plus(uint64(i) + 1)
		}
		n, single = n+more, false
	}
	return n == len(c.Pages)
}
