package copies

import (
	"encoding/binary"
	"fmt"
	"io"
	"strings"

	"github.com/gravenio/graven/volume/format"
)

// The requests of a read line; see "Read lines" in doc.go.
const (
	lineProtocol = "graven-reads/1"

	maxRanges  = 64      // of a request
	lineBytes  = 1 << 20 // of a request's ranges together: one window of a read-ahead
	headerSize = 2
	rangeSize  = 1 + 3*8 + 2*4

	flagStream = 1 // see objects.InStream
	flagCopies = 2 // the ID of a copy follows for each range
	rangeDone  = 1 // the status of a range that was read
)

// lineRequest asks for ranges of a copy's objects.
type lineRequest struct {
	stream bool
	ranges []lineRange
	copies []format.ID // of each range; empty if all are in the line's copy
}

type lineRange struct {
	kind   format.Kind
	number format.Number
	off, n uint32
}

func (r *lineRequest) append(b []byte) []byte {
	flags := byte(0)
	if r.stream {
		flags = flagStream
	}
	if len(r.copies) > 0 {
		flags |= flagCopies
	}
	b = append(b, byte(len(r.ranges)), flags)
	for _, c := range r.ranges {
		b = append(b, byte(c.kind))
		for _, n := range [...]uint64{c.number.Number, c.number.Epoch, c.number.Nonce} {
			b = binary.LittleEndian.AppendUint64(b, n)
		}
		b = binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint32(b, c.off), c.n)
	}
	for _, id := range r.copies {
		b = append(b, id[:]...)
	}
	return b
}

// decode replaces the request by the next request of a line. b has room for maxRanges ranges.
func (r *lineRequest) decode(from io.Reader, b []byte) error {
	if _, err := io.ReadFull(from, b[:headerSize]); err != nil {
		return err
	}
	count, flags := int(b[0]), b[1]
	if count == 0 || count > maxRanges || flags&^(flagStream|flagCopies) != 0 {
		return fmt.Errorf("%w: it has %d ranges and the flags %#x", ErrRequest, count, flags)
	}
	b = b[:count*rangeSize]
	if _, err := io.ReadFull(from, b); err != nil {
		return err
	}
	r.stream, r.ranges = flags&flagStream != 0, r.ranges[:0]
	for left := uint32(lineBytes); len(b) > 0; b = b[rangeSize:] {
		le := binary.LittleEndian
		c := lineRange{
			kind:   format.Kind(b[0]),
			number: format.Number{Number: le.Uint64(b[1:]), Term: format.Term{Epoch: le.Uint64(b[9:]), Nonce: le.Uint64(b[17:])}},
			off:    le.Uint32(b[25:]), n: le.Uint32(b[29:]),
		}
		if !isKind(c.kind) || c.n == 0 || c.n > left {
			return fmt.Errorf("%w: a range has %d bytes of an object of the kind %q, and may have 1 to %d", ErrRequest, c.n, c.kind, left)
		}
		r.ranges, left = append(r.ranges, c), left-c.n
	}
	for r.copies = r.copies[:0]; flags&flagCopies != 0 && len(r.copies) < count; {
		r.copies = append(r.copies, format.ID{})
		if _, err := io.ReadFull(from, r.copies[len(r.copies)-1][:]); err != nil {
			return err
		}
	}
	return nil
}

func isKind(k format.Kind) bool { return strings.IndexByte(kinds, byte(k)) >= 0 }
