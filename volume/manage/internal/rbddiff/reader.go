package rbddiff

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strings"
)

// Reader reads a file.
type Reader struct {
	in   *bufio.Reader
	at   uint64 // byte of the file that is next
	h    Header
	end  uint64 // of the last part
	left uint64 // bytes of its data that were not read

	sum       checksum // of what was read
	check     *Check
	blockSize int32
}

// NewReader reads the beginning of a file.
func NewReader(in io.Reader) (*Reader, error) {
	r := &Reader{in: bufio.NewReaderSize(in, 256<<10)}
	magic := make([]byte, len(Magic))
	if err := r.fill(magic, "the first line"); err != nil {
		return nil, err
	}
	if string(magic) != Magic {
		return nil, &Error{0, fmt.Sprintf("it begins with %q, want %q", magic, Magic)}
	}
	return r, r.readHeader()
}

// Header returns what the file is about.
func (r *Reader) Header() Header { return r.h }

// readHeader reads all records before the first part.
func (r *Reader) readHeader() error {
	seen := ""
	for {
		tag, err := r.in.Peek(1)
		if err != nil {
			return r.cut(err, "a record")
		}
		if strings.IndexByte("fts", tag[0]) < 0 {
			if !strings.Contains(seen, "s") {
				return &Error{r.at, "the disk's size is missing before the first part"}
			}
			return nil
		}
		if strings.IndexByte(seen, tag[0]) >= 0 {
			return &Error{r.at, fmt.Sprintf("a second record %q", tag[0])}
		}
		seen += string(tag)
		if err := r.readField(); err != nil {
			return err
		}
	}
}

func (r *Reader) readField() error {
	var b [9]byte
	if err := r.fill(b[:5], "a record"); err != nil {
		return err
	}
	if b[0] == tagSize {
		err := r.fill(b[5:], "the disk's size")
		r.h.Size = binary.LittleEndian.Uint64(b[1:])
		return err
	}
	n := binary.LittleEndian.Uint32(b[1:])
	if n == 0 || n > maxName {
		return &Error{r.at - 4, fmt.Sprintf("a snapshot's name of %d bytes, must have 1 to %d", n, maxName)}
	}
	name := make([]byte, n)
	err := r.fill(name, "a snapshot's name")
	if b[0] == tagFrom {
		r.h.From = string(name)
	} else {
		r.h.To = string(name)
	}
	return err
}

// Next returns the next part, or [io.EOF] after the last one. It skips what was not read of the part before.
func (r *Reader) Next() (Part, error) {
	if _, err := io.Copy(io.Discard, r); err != nil {
		return Part{}, err
	}
	at := r.at
	var b [partHead]byte
	if err := r.fill(b[:1], "a part, or the end mark,"); err != nil {
		return Part{}, err
	}
	switch b[0] {
	case tagEnd:
		return Part{}, r.readCheck()
	case tagData, tagZero:
	default:
		return Part{}, &Error{at, fmt.Sprintf("a part begins with %q, must be w, z or e", b[0])}
	}
	if err := r.fill(b[1:], "a part"); err != nil {
		return Part{}, err
	}
	p := Part{binary.LittleEndian.Uint64(b[1:]), binary.LittleEndian.Uint64(b[9:]), b[0] == tagZero}
	switch {
	case p.Off > r.h.Size || p.Len > r.h.Size-p.Off:
		return Part{}, &Error{at, fmt.Sprintf("a part of %d bytes at %d lies beyond the end of the disk, which has %d", p.Len, p.Off, r.h.Size)}
	case p.Off < r.end:
		return Part{}, &Error{at, fmt.Sprintf("a part at %d of the disk comes after one that ends at %d", p.Off, r.end)}
	}
	r.end = p.Off + p.Len
	if !p.Zero {
		r.left = p.Len
	}
	return p, nil
}

func errSurplus(at uint64) error {
	return &Error{at, "something follows the end mark, such as another file: read one after the other"}
}

// wantNothing returns io.EOF if nothing follows.
func (r *Reader) wantNothing() error {
	_, err := r.in.ReadByte()
	if err == nil {
		return errSurplus(r.at)
	}
	return err
}

// Read reads data of the part that Next has returned. It returns io.EOF at the part's end.
func (r *Reader) Read(p []byte) (int, error) {
	if r.left == 0 {
		return 0, io.EOF
	}
	n, err := r.in.Read(p[:min(uint64(len(p)), r.left)])
	r.at, r.left = r.at+uint64(n), r.left-uint64(n)
	r.sum.add(p[:n])
	if err != nil {
		err = r.cut(err, "the data of a part")
	}
	return n, err
}

// fill reads exactly len(p) bytes of what.
func (r *Reader) fill(p []byte, what string) error {
	n, err := io.ReadFull(r.in, p)
	r.at += uint64(n)
	r.sum.add(p[:n])
	if err != nil {
		return r.cut(err, what)
	}
	return nil
}

// cut returns the error for a read that has failed.
func (r *Reader) cut(err error, what string) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return &Error{r.at, endsWhere + what + " should be complete"}
	}
	return err
}
