package mirror

import (
	"bytes"
	"math"

	"github.com/gravenio/graven/volume/format"
)

// mend makes an intact object of damaged ones whose damage is in different places, or returns nil.
func mend(damaged [][]byte, n format.Name) []byte {
	if len(damaged) < 2 {
		return nil
	}
	b := bytes.Clone(damaged[0])
	left := badness(b, n)
	for _, other := range damaged[1:] {
		if len(other) > len(b) { // the rest was cut off
			b = append(b, other[len(b):]...)
			left = badness(b, n)
		}
		for at := 0; at < len(other) && left > 0; at += format.BlockSize {
			part := other[at:min(at+format.BlockSize, len(other))]
			if bytes.Equal(part, b[at:][:len(part)]) {
				continue
			}
			before := bytes.Clone(b[at:][:len(part)])
			copy(b[at:], part)
			if now := badness(b, n); now < left {
				left = now
			} else {
				copy(b[at:], before)
			}
		}
	}
	if left > 0 {
		return nil
	}
	return b
}

// badness is how many blocks of an object are damaged; more if it can't be said.
func badness(b []byte, n format.Name) int {
	bad, err := format.Verify(b, n)
	if err != nil {
		return math.MaxInt
	}
	return bad
}
