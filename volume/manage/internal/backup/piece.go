package backup

import (
	"errors"
	"fmt"
	"io"

	"github.com/gravenio/graven/volume/manage/internal/image"
	"github.com/gravenio/graven/volume/manage/internal/rbddiff"
)

// piece names what one run has sent of one region.
type piece struct {
	series, run string
	region      int32
}

func (p piece) name() string { return pieceName(p.series, p.run, p.region) }

// decoder returns a function that checks the piece's content, and passes on its parts with offsets in the region.
func (p piece) decoder(apply func(rbddiff.Part, io.Reader) error) func(io.Reader) error {
	return func(in io.Reader) error {
		r, err := rbddiff.NewReader(in)
		if err == nil && r.Header().To != p.name() {
			err = fmt.Errorf("it is the piece %q", r.Header().To)
		}
		for from := uint64(p.region) * regionSize; err == nil; {
			var part rbddiff.Part
			switch part, err = r.Next(); {
			case errors.Is(err, io.EOF) && r.Check() != nil:
				return nil
			case err != nil:
			case part.Off < from || part.Off+part.Len > from+regionSize || (part.Off|part.Len)%blockSize != 0:
				err = fmt.Errorf("%d bytes at %d are not whole blocks of its region", part.Len, part.Off)
			default:
				part.Off -= from
				err = apply(part, r)
			}
		}
		return err
	}
}

// blockState says what the pieces have done to a block.
type blockState byte

const (
	untouched blockState = iota
	zeroed
	written
)

// chunkSize is the unit in which a buffer takes memory.
const chunkSize = 1 << 20

// buffer is a region to which pieces are applied.
type buffer struct {
	states [regionSize / blockSize]blockState
	chunks [regionSize / chunkSize][]byte
}

func (b *buffer) set(off, n uint64, to blockState) {
	for i := off / blockSize; i < (off+n)/blockSize; i++ {
		b.states[i] = to
	}
}

func (b *buffer) apply(p rbddiff.Part, data io.Reader) error {
	if p.Zero {
		b.set(p.Off, p.Len, zeroed)
		return nil
	}
	b.set(p.Off, p.Len, written)
	for end := p.Off + p.Len; p.Off < end; p.Off += p.Len {
		chunk := &b.chunks[p.Off/chunkSize]
		if p.Len = min(end-p.Off, chunkSize-p.Off%chunkSize); *chunk == nil {
			*chunk = make([]byte, chunkSize)
		}
		if _, err := io.ReadFull(data, (*chunk)[p.Off%chunkSize:][:p.Len]); err != nil {
			return err
		}
	}
	return nil
}

// read fills p from an offset in the region. Where no piece has written, a chunk may have old bytes.
func (b *buffer) read(p []byte, off uint64) {
	for len(p) > 0 {
		part := p[:min(uint64(len(p)), blockSize-off%blockSize)]
		if b.states[off/blockSize] == written {
			copy(part, b.chunks[off/chunkSize][off%chunkSize:])
		} else {
			clear(part)
		}
		p, off = p[len(part):], off+uint64(len(part))
	}
}

// writeTo passes on the blocks that were touched. The region lies between two offsets of the disk.
func (b *buffer) writeTo(w image.PartWriter, from, to int64) (err error) {
	for off, end := int64(0), int64(0); off < to-from && err == nil; off = end {
		state := b.states[off/blockSize]
		end = off + blockSize
		for end < to-from && b.states[end/blockSize] == state && (state != written || end%chunkSize != 0) {
			end += blockSize
		}
		switch state {
		case written:
			err = w.Data(uint64(from+off), b.chunks[off/chunkSize][off%chunkSize:][:end-off])
		case zeroed:
			err = w.Zero(uint64(from+off), uint64(end-off))
		case untouched:
		}
	}
	return err
}
