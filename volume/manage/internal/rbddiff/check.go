package rbddiff

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"slices"
	"strings"
)

const checkMagic = "graven check v1\n"

// Check is what a checked file says besides its [Header]: the IDs of the snapshots that this names.
type Check struct{ From, To [16]byte }

type checksum uint32

func (c *checksum) add(p []byte) {
	*c = checksum(crc32.Update(uint32(*c), crc32.MakeTable(crc32.Castagnoli), p))
}

// Write implements io.Writer.
func (c *checksum) Write(p []byte) (int, error) {
	c.add(p)
	return len(p), nil
}

// blockSizeTag precedes the block size, where a full file has no ID of an older snapshot.
const blockSizeTag = "block size\x00\x00"

// SetBlockSize sets the logical block size of the disk. Only a checked file without an older
// snapshot records it.
func (w *Writer) SetBlockSize(size int32) { w.blockSize = size }

// BlockSize returns the logical block size of the disk. It is 0 while [Reader.Check] returns nil,
// and if the file does not record it.
func (r *Reader) BlockSize() int32 { return r.blockSize }

// EndChecked is End for a checked file.
func (w *Writer) EndChecked(c Check) error {
	if w.full && w.blockSize != 0 {
		c.From = [16]byte(binary.LittleEndian.AppendUint32([]byte(blockSizeTag), uint32(w.blockSize)))
	}
	if _, err := w.out.Write(slices.Concat([]byte{tagEnd}, []byte(checkMagic), c.From[:], c.To[:])); err != nil {
		return err
	}
	if err := w.out.Flush(); err != nil {
		return err
	}
	if _, err := w.out.Write(binary.LittleEndian.AppendUint32(nil, uint32(w.sum))); err != nil {
		return err
	}
	return w.out.Flush()
}

// Check returns nil unless Next has returned io.EOF at the end of a checked file. Then the checksum was right.
func (r *Reader) Check() *Check { return r.check }

// readCheck reads what follows the end mark, and returns io.EOF if the file is intact.
func (r *Reader) readCheck() error {
	next, err := r.in.Peek(len(checkMagic))
	if len(next) == 0 {
		return err
	}
	if !strings.HasPrefix(checkMagic, string(next)) {
		return errSurplus(r.at)
	}
	var c Check
	var sum [4]byte
	for _, p := range [][]byte{make([]byte, len(checkMagic)), c.From[:], c.To[:]} {
		if err := r.fill(p, "the checksum"); err != nil {
			return err
		}
	}
	want := r.sum
	if err := r.fill(sum[:], "the checksum"); err != nil {
		return err
	}
	if binary.LittleEndian.Uint32(sum[:]) != uint32(want) {
		return &Error{r.at - 4, "the checksum there is not that of the bytes before it"}
	}
	if size, ok := bytes.CutPrefix(c.From[:], []byte(blockSizeTag)); ok && r.h.From == "" {
		r.blockSize = int32(binary.LittleEndian.Uint32(size))
		clear(c.From[:])
	}
	r.check = &c
	return r.wantNothing()
}
