package format

import (
	"cmp"
	"errors"
	"fmt"
	"io"

	"github.com/gravenio/graven/pmemlog/crc32c"
)

// chunkBlocks is how many blocks VerifyAt reads at a time. It divides MaxBlocks.
const chunkBlocks = 128

// VerifyAt checks that an object is as it was built, with less than 1 MiB of memory. Blocks that were lost when it was built are as they were,
// see [Builder.AddDamaged]. Of a checkpoint it checks the checksum, not what it says. The error is ErrCorrupt, ErrVersion, or that of r.
func VerifyAt(r io.ReaderAt, size int64, name Name) error {
	if name.Kind == KindStage { // only the log has its checksums
		return nil
	}
	if name.Kind == KindCheckpoint || name.Kind == KindCopy {
		name.Kind = KindCheckpoint
		return verifyContent(r, size, name)
	}
	tail := make([]byte, min(size, MaxTail))
	if err := readAt(r, tail, size-int64(len(tail))); err != nil {
		return err
	}
	t, extents, err := DecodeTail(tail, name)
	if err != nil {
		return err
	}
	if t.Size() != size {
		return fmt.Errorf("%w: object %s has %d bytes, not %d", ErrCorrupt, name, size, t.Size())
	}
	blocks := int(t.Blocks)
	var front *Front
	if t.Version != Version1 {
		b := make([]byte, FrontSize(t.Version, t.Kind, blocks))
		if err := readAt(r, b, 0); err != nil {
			return err
		}
		front = DecodeFront(b, t.Kind, blocks)
	}
	chunk := make([]byte, int64(min(chunkBlocks, blocks))*BlockBytes(t.Version))
	for _, e := range extents {
		if e.Ref == Hole {
			continue
		}
		for i := range uint64(e.Blocks) { // extents follow each other without gaps
			index := int(e.Index) + int(i)
			if index%chunkBlocks == 0 {
				b := chunk[:int64(min(chunkBlocks, blocks-index))*BlockBytes(t.Version)]
				if err := readAt(r, b, BlockOffset(t.Version, t.Kind, blocks, index)); err != nil {
					return err
				}
			}
			stored, ref := chunk[int64(index%chunkBlocks)*BlockBytes(t.Version):], e.Ref.Plus(i)
			if !isWhole(stored, &t, front, index, ref) && !wasLost(stored, front, index, ref) {
				return fmt.Errorf("%w: block %d of object %s", ErrCorrupt, index, name)
			}
		}
	}
	return nil
}

// wasLost reports whether a block is as AddDamaged has made it.
func wasLost(stored []byte, front *Front, index int, ref Ref) bool {
	for _, c := range stored[:BlockSize] {
		if c != 0 {
			return false
		}
	}
	if front == nil {
		return StoredSum(stored) == Sum(stored, ref)^1
	}
	return front.Sums[index] == Sum(stored, ref)^1
}

// verifyContent checks the checksums of a checkpoint.
func verifyContent(r io.ReaderAt, size int64, name Name) error {
	tail := make([]byte, min(size, TrailerSize))
	if err := readAt(r, tail, size-int64(len(tail))); err != nil {
		return err
	}
	t, want, err := decodeTrailer(tail, name)
	if err != nil {
		return err
	}
	end := size - TrailerSize
	if end < checkpointFixed || t.Content != uint64(end) {
		return fmt.Errorf("%w: object %s has %d bytes, not %d", ErrCorrupt, name, size, t.Content+TrailerSize)
	}
	sum, chunk := uint32(0), make([]byte, min(end, chunkBlocks*BlockSize))
	for off := int64(0); off < end; off += int64(len(chunk)) {
		b := chunk[:min(end-off, int64(len(chunk)))]
		if err := readAt(r, b, off); err != nil {
			return err
		}
		sum = crc32c.Update(sum, b)
	}
	if sum != want {
		return fmt.Errorf("%w: content of checkpoint %s", ErrCorrupt, name)
	}
	return nil
}

// readAt fills b, for which the object is long enough.
func readAt(r io.ReaderAt, b []byte, off int64) error {
	if n, err := r.ReadAt(b, off); n < len(b) || err != nil && !errors.Is(err, io.EOF) {
		return fmt.Errorf("read %d bytes from byte %d on: %w", len(b), off, cmp.Or(err, io.ErrUnexpectedEOF))
	}
	return nil
}
