package format

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
)

const (
	recipeVersion = 1
	recipeFixed   = 8
	sourceSize    = 16
	maxLSN        = 1 << 62

	// MaxRecipe is the maximum size of a recipe, in bytes.
	MaxRecipe = recipeFixed + MaxBlocks*sourceSize + MaxBlocks*sumSize + MaxTail
)

// Source says where some of a segment's blocks are in the volume's log.
type Source struct {
	LSN    uint64 // of the record
	Block  uint32 // the first one in its payload
	Blocks uint32
}

// Recipe is a segment without its blocks, which a replica of the volume's log has, too:
//
//	0  u32  version, 1
//	4  u32  number of sources
//	8  for each source, in the order of the blocks: u64 LSN, u32 first block in the payload, u32 blocks
//	   what the object has before its blocks
//	   what it has after them
//
// It says nothing about whether a replica has the right blocks: [VerifyAt] does so for the object.
type Recipe struct {
	Trailer
	sources     []Source
	front, tail []byte
}

// EncodeRecipe returns the recipe of a segment.
func EncodeRecipe(object []byte, sources []Source) []byte {
	blocks := 0
	for _, s := range sources {
		blocks += int(s.Blocks)
	}
	front := object[:FrontSize(Version2, KindSegment, blocks)]
	tail := object[len(front)+blocks*BlockSize:]
	le := binary.LittleEndian
	b := make([]byte, 0, recipeFixed+len(sources)*sourceSize+len(front)+len(tail))
	b = le.AppendUint32(b, recipeVersion)
	b = le.AppendUint32(b, uint32(len(sources)))
	for _, s := range sources {
		b = le.AppendUint64(b, s.LSN)
		b = le.AppendUint32(b, s.Block)
		b = le.AppendUint32(b, s.Blocks)
	}
	return append(append(b, front...), tail...)
}

// DecodeRecipe reads the recipe of the segment with this name. It keeps b.
func DecodeRecipe(b []byte, name Name) (*Recipe, error) {
	le := binary.LittleEndian
	if len(b) < recipeFixed {
		return nil, fmt.Errorf("%w: a recipe of %d bytes", ErrCorrupt, len(b))
	}
	if v := le.Uint32(b); v != recipeVersion {
		return nil, fmt.Errorf("%w: a recipe of version %d", ErrVersion, v)
	}
	n := le.Uint32(b[4:])
	b = b[recipeFixed:]
	if name.Kind != KindSegment || n > MaxBlocks || int(n)*sourceSize > len(b) {
		return nil, fmt.Errorf("%w: a recipe of %s with %d sources", ErrCorrupt, name, n)
	}
	r := &Recipe{sources: make([]Source, n)}
	blocks := uint64(0)
	for i := range r.sources {
		s := Source{LSN: le.Uint64(b), Block: le.Uint32(b[8:]), Blocks: le.Uint32(b[12:])}
		b = b[sourceSize:]
		if blocks += uint64(s.Blocks); s.Blocks == 0 || blocks > MaxBlocks || s.Block >= MaxBlocks || s.LSN > maxLSN {
			return nil, fmt.Errorf("%w: source %d of the recipe of %s", ErrCorrupt, i, name)
		}
		r.sources[i] = s
	}
	front := FrontSize(Version2, KindSegment, int(blocks))
	if front > len(b) {
		return nil, fmt.Errorf("%w: the recipe of %s is too short", ErrCorrupt, name)
	}
	r.front, r.tail = b[:front], b[front:]
	var err error
	if r.Trailer, _, err = DecodeTail(r.tail, name); err != nil {
		return nil, err
	}
	if r.Version != Version2 || uint64(r.Blocks) != blocks || r.Size() != int64(len(b))+int64(blocks)*BlockSize {
		return nil, fmt.Errorf("%w: the recipe of %s has %d blocks and %d other bytes", ErrCorrupt, name, blocks, len(b))
	}
	return r, nil
}

// Object returns the segment's bytes. read fills p with a part of the payload of the record at an LSN.
func (r *Recipe) Object(read func(p []byte, lsn uint64, off int) error) io.Reader {
	return io.MultiReader(bytes.NewReader(r.front), &sourceReader{left: r.sources, read: read}, bytes.NewReader(r.tail))
}

// sourceReader reads the blocks of sources, one after the other.
type sourceReader struct {
	left []Source
	done int // bytes of the first one that is left
	read func(p []byte, lsn uint64, off int) error
}

// Read implements [io.Reader].
func (r *sourceReader) Read(p []byte) (n int, err error) {
	for n < len(p) && len(r.left) > 0 {
		s := r.left[0]
		part := p[n:min(len(p), n+int(s.Blocks)*BlockSize-r.done)]
		if err := r.read(part, s.LSN, int(s.Block)*BlockSize+r.done); err != nil {
			return n, err
		}
		n, r.done = n+len(part), r.done+len(part)
		if r.done == int(s.Blocks)*BlockSize {
			r.left, r.done = r.left[1:], 0
		}
	}
	if n == 0 && len(p) > 0 {
		return 0, io.EOF
	}
	return n, nil
}
