package format

import (
	"bytes"
	"encoding/binary"
	"math"
)

// IsAsBuilt reports whether a whole object passes [VerifyAt].
func IsAsBuilt(b []byte, name Name) bool {
	return VerifyAt(bytes.NewReader(b), int64(len(b)), name) == nil
}

// Mend makes one object of several that are damaged, with each block that any of them has intact. Other blocks become lost ones, as by [Builder.AddDamaged], and
// are counted. The object passes [VerifyAt]. It is nil if its directory or trailer is damaged in all of them, or a checkpoint's content.
func Mend(damaged [][]byte, name Name) (object []byte, lost int) {
	if len(damaged) == 0 {
		return nil, 0
	}
	best := 0
	for i := range damaged {
		if badness(damaged[i], name) < badness(damaged[best], name) {
			best = i
		}
	}
	b := bytes.Clone(damaged[best])
	for _, other := range damaged {
		b = patch(b, other, name)
		patchBlocks(b, other, name)
	}
	if IsAsBuilt(b, name) {
		return b, 0
	}
	if lost = giveUp(b, name); !IsAsBuilt(b, name) {
		return nil, 0
	}
	return b, lost
}

// patch takes from another copy of an object each page that makes it less damaged.
func patch(b, other []byte, name Name) []byte {
	left := badness(b, name)
	if len(other) > len(b) && left == math.MaxInt { // the rest was cut off
		b = append(b, other[len(b):]...)
		left = badness(b, name)
	}
	for at, end := 0, min(len(b), len(other)); at < end && left > 0; at += BlockSize {
		part := other[at:min(at+BlockSize, end)]
		if bytes.Equal(part, b[at:][:len(part)]) {
			continue
		}
		before := bytes.Clone(b[at:][:len(part)])
		copy(b[at:], part)
		if now := badness(b, name); now < left {
			left = now
		} else {
			copy(b[at:], before)
		}
	}
	return b
}

// patchBlocks takes from another copy of an object each block that only this copy has intact, with its entries in the
// front. Pages don't suffice: entries share pages, and so do the blocks of a compressed object.
func patchBlocks(b, other []byte, name Name) {
	o, err := Parse(b, name)
	if err != nil {
		return
	}
	views := []Parsed{o}
	if o.front != nil && len(other) >= FrontSize(o.Version, o.Kind, int(o.Blocks)) {
		theirs := o // its own directory may be damaged
		theirs.front = DecodeFrontOf(other, o.Version, o.Kind, int(o.Blocks))
		views = append(views, theirs)
	}
	for _, view := range views {
		view.restoreRefs()
		for block := range o.All() {
			begin, end := view.rangeOf(block)
			if o.Stored(b, block) == nil && end <= int64(len(other)) && view.isWhole(other[begin:end], block) {
				copy(b[begin:end], other[begin:end])
				o.front.take(view.front, block.Index)
			}
		}
	}
	if o.front != nil {
		o.front.encode(b)
	}
}

// restoreRefs replaces the front's references by those of the directory, which has a checksum.
func (o *Parsed) restoreRefs() {
	if o.front == nil || o.front.Refs == nil {
		return
	}
	for block := range o.All() {
		o.front.Refs[block.Index] = block.Ref
	}
}

// take copies a block's checksum and both of its ends from another front. Version 1 has no front.
func (f *Front) take(from *Front, index int) {
	if f == nil {
		return
	}
	f.Sums[index] = from.Sums[index]
	if first := max(0, index-1); f.Ends != nil {
		copy(f.Ends[first:], from.Ends[first:index+1])
	}
}

// badness is how many blocks of an object are damaged; more if it is not known where they are.
func badness(b []byte, name Name) int {
	bad, err := Verify(b, name)
	if err == nil {
		return 0
	}
	if t, _, err := DecodeTail(b, name); err != nil || t.Size() != int64(len(b)) || bad == 0 {
		return math.MaxInt
	}
	return bad
}

// giveUp turns the damaged blocks of an object into lost ones, and counts them.
func giveUp(b []byte, name Name) (lost int) {
	o, err := Parse(b, name)
	if err != nil {
		return 0
	}
	o.restoreRefs()
	var damaged []Block
	for block := range o.All() {
		if !o.isWhole(o.bytesOf(b, block), block) {
			damaged = append(damaged, block)
		}
	}

	if o.Version == CompressedVersion {
		o.front.spread(damaged)
	}
	for _, block := range damaged {
		stored := o.bytesOf(b, block)
		clear(stored)
		if o.front == nil {
			binary.LittleEndian.PutUint32(stored[BlockSize:], Sum(stored, block.Ref)^1)
		} else {
			o.front.Sums[block.Index] = SumOfStored(stored, block.Ref) ^ 1
		}
	}
	if o.front != nil {
		o.front.encode(b)
	}
	return len(damaged)
}

// spread gives the damaged blocks of a compressed object valid ends, since their ends may be what is damaged. Each row
// of them shares the bytes between its intact neighbours. A row at the object's end gets one byte for each block.
func (f *Front) spread(damaged []Block) {
	for len(damaged) > 0 {
		first, n := damaged[0].Index, 1
		for n < len(damaged) && damaged[n].Index == first+n {
			n++
		}
		begin, end, _ := f.Span(first, n)
		if first+n == len(f.Ends) {
			end = begin + int64(n)
		}
		for i := range n {
			f.Ends[first+i] = uint32(begin + (end-begin)*int64(i+1)/int64(n))
		}
		damaged = damaged[n:]
	}
}
