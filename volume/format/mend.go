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
	t, extents, err := DecodeTail(b, name)
	if err != nil || t.Size() != int64(len(b)) {
		return 0
	}
	var front *Front
	if t.Version != Version1 {
		front = DecodeFront(b, t.Kind, int(t.Blocks))
	}
	for _, e := range extents {
		for i := uint64(0); e.Ref != Hole && i < uint64(e.Blocks); i++ {
			index, ref := int(e.Index)+int(i), e.Ref.Plus(i)
			stored := b[BlockOffset(t.Version, t.Kind, int(t.Blocks), index):]
			if front == nil {
				if _, err := OpenBlock(stored, ref); err != nil {
					clear(stored[:StoredBlock])
					binary.LittleEndian.PutUint32(stored[BlockSize:], Sum(stored, ref)^1)
					lost++
				}
				continue
			}
			if front.Refs != nil { // the directory has them, too, with a checksum
				front.Refs[index] = ref
			}
			if Sum(stored, ref) != front.Sums[index] {
				clear(stored[:BlockSize])
				front.Sums[index] = Sum(stored, ref) ^ 1
				lost++
			}
		}
	}
	if front != nil {
		front.encode(b)
	}
	return lost
}
