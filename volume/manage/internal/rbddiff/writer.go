package rbddiff

import (
	"bufio"
	"encoding/binary"
	"io"
)

// Writer writes a file. The caller gives it the parts in ascending order.
type Writer struct {
	out *bufio.Writer
	sum checksum // of what out has passed on

	full      bool // the file has no older snapshot
	blockSize int32
}

// NewWriter begins a file.
func NewWriter(out io.Writer, h Header) (*Writer, error) {
	b := []byte(Magic)
	for _, name := range []struct {
		tag  byte
		text string
	}{{tagFrom, h.From}, {tagTo, h.To}} {
		if name.text != "" {
			b = binary.LittleEndian.AppendUint32(append(b, name.tag), uint32(len(name.text)))
			b = append(b, name.text...)
		}
	}
	b = binary.LittleEndian.AppendUint64(append(b, tagSize), h.Size)
	w := &Writer{full: h.From == ""}
	w.out = bufio.NewWriterSize(io.MultiWriter(out, &w.sum), 256<<10)
	_, err := w.out.Write(b)
	return w, err
}

// Data writes a part with its data.
func (w *Writer) Data(off uint64, p []byte) error {
	if err := w.part(tagData, off, uint64(len(p))); err != nil {
		return err
	}
	_, err := w.out.Write(p)
	return err
}

// Zero writes a part that reads as zeroes.
func (w *Writer) Zero(off, n uint64) error { return w.part(tagZero, off, n) }

func (w *Writer) part(tag byte, off, n uint64) error {
	b := binary.LittleEndian.AppendUint64(append(make([]byte, 0, partHead), tag), off)
	_, err := w.out.Write(binary.LittleEndian.AppendUint64(b, n))
	return err
}

// End completes the file.
func (w *Writer) End() error {
	if err := w.out.WriteByte(tagEnd); err != nil {
		return err
	}
	return w.out.Flush()
}
