package nvmewire

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
)

// le is read-only.
var le = binary.LittleEndian

// MaxData is the most data of a command, and so of a PDU, in bytes.
const MaxData = 1 << 20

// Type is the type of a PDU.
type Type byte

// The types. H2C means from the host to the controller.
const (
	ICReq       Type = 0
	ICResp      Type = 1
	H2CTermReq  Type = 2
	C2HTermReq  Type = 3
	CapsuleCmd  Type = 4
	CapsuleResp Type = 5
	H2CData     Type = 6
	C2HData     Type = 7
	R2T         Type = 9
)

// Flags of a PDU.
const (
	flagHeaderDigest = 1
	flagDataDigest   = 2
	FlagLast         = 4 // the last data of a transfer
)

const (
	commonSize  = 8 // of the header that all PDUs begin with
	digestSize  = 4
	setupSize   = 128
	maxTermData = 152
)

// headerSize returns 0 for an unknown type.
func (t Type) headerSize() int {
	switch t {
	case ICReq, ICResp:
		return setupSize
	case CapsuleCmd:
		return commonSize + CommandSize
	case H2CTermReq, C2HTermReq, CapsuleResp, H2CData, C2HData, R2T:
		return 24
	}
	return 0
}

func (t Type) isTermination() bool { return t == H2CTermReq || t == C2HTermReq }

func (t Type) takesDigests() bool { return t >= CapsuleCmd }

func (t Type) maxData() int {
	switch {
	case t == CapsuleCmd, t == H2CData, t == C2HData:
		return MaxData
	case t.isTermination():
		return maxTermData
	}
	return 0
}

// PDU is a message. Header is the part that follows the common header.
type PDU struct {
	Type   Type
	Flags  byte
	Header []byte
	Data   []byte
}

// Fault is the fatal error status of a termination request.
type Fault uint16

// The faults.
const (
	FaultHeader       Fault = 1
	FaultSequence     Fault = 2
	FaultHeaderDigest Fault = 3
	FaultRange        Fault = 4
	FaultLimit        Fault = 5
	FaultUnsupported  Fault = 6
)

// ProtocolError is a violation of the protocol, which ends the connection.
type ProtocolError struct {
	Fault Fault
	Text  string
}

func (e *ProtocolError) Error() string { return e.Text }

// Violation returns a [ProtocolError].
func Violation(f Fault, format string, args ...any) error {
	return &ProtocolError{f, fmt.Sprintf(format, args...)}
}

// Termination returns the PDU by which a target reports the error.
func (e *ProtocolError) Termination() PDU {
	return PDU{Type: C2HTermReq, Header: le.AppendUint16(nil, uint16(e.Fault))}
}

// Framing is what the two sides of a connection have agreed on. The zero value is for the first PDU.
type Framing struct {
	HeaderDigest, DataDigest bool
	// Alignment is what the peer wants the offset of data to be a multiple of, in units of 4 bytes, minus 1.
	Alignment byte
}

// Setup is the content of an ICReq or an ICResp.
type Setup struct {
	Framing
	// Limit is the most outstanding R2Ts minus 1 in a request, and the most data of an H2CData in a response.
	Limit uint32
}

// PDU returns the request or the response.
func (s Setup) PDU(t Type) PDU {
	h := make([]byte, 8)
	h[2], h[3] = s.Alignment, s.flags()
	le.PutUint32(h[4:], s.Limit)
	return PDU{Type: t, Header: h}
}

// Setup decodes the first PDU of a connection, which must have a type.
func (p *PDU) Setup(want Type) (Setup, error) {
	const maxAlignment = 31
	if p.Type != want {
		return Setup{}, Violation(FaultSequence, "the connection begins with a PDU of type %d", p.Type)
	}
	h := p.Header
	if version := le.Uint16(h); version != 0 || h[2] > maxAlignment {
		return Setup{}, Violation(FaultUnsupported, "the PDU format %d with the alignment %d is unknown", version, h[2])
	}
	return Setup{Framing{h[3]&flagHeaderDigest != 0, h[3]&flagDataDigest != 0, h[2]}, le.Uint32(h[4:])}, nil
}

func (f Framing) flags() (flags byte) {
	if f.HeaderDigest {
		flags |= flagHeaderDigest
	}
	if f.DataDigest {
		flags |= flagDataDigest
	}
	return flags
}

// digests returns the flags for the digests of a PDU.
func (f Framing) digests(t Type, hasData bool) byte {
	switch {
	case !t.takesDigests():
		return 0
	case !hasData:
		return f.flags() &^ flagDataDigest
	}
	return f.flags()
}

// Write sends a PDU, whose header is filled up with zeroes. The error is that of the writer's next Flush.
func (f Framing) Write(w *bufio.Writer, p PDU) {
	size, digests := p.Type.headerSize(), f.digests(p.Type, len(p.Data) > 0)
	end := size + digestSize*int(digests&flagHeaderDigest)
	offset, total := 0, end
	if len(p.Data) > 0 {
		unit := 4 * (int(f.Alignment) + 1)
		end = (end + unit - 1) / unit * unit
		offset, total = end, end+len(p.Data)+digestSize*int(digests>>1)
	}

	head := append(w.AvailableBuffer(), make([]byte, end)...)
	head[0], head[1], head[2], head[3] = byte(p.Type), p.Flags|digests, byte(size), byte(offset)
	le.PutUint32(head[4:], uint32(total))
	copy(head[commonSize:size], p.Header)
	if digests&flagHeaderDigest != 0 {
		le.PutUint32(head[size:], digest(head[:size]))
	}

	_, _ = w.Write(head) // the writer keeps its first error
	_, _ = w.Write(p.Data)
	if digests&flagDataDigest != 0 {
		_, _ = w.Write(le.AppendUint32(w.AvailableBuffer(), digest(p.Data)))
	}
}

// Reader reads PDUs.
type Reader struct {
	Framing
	// MaxData lowers the limit of the same name unless it is 0.
	MaxData int

	in   *bufio.Reader
	head [256]byte // up to the highest offset of data
	data []byte
}

// NewReader returns a reader whose framing is that of the first PDU.
func NewReader(in *bufio.Reader) *Reader { return &Reader{in: in} }

// Limit returns the most data of a PDU.
func (r *Reader) Limit() int { return cmp.Or(r.MaxData, MaxData) }

// HasPDU reports whether the next Read needs no waiting.
func (r *Reader) HasPDU() bool {
	if r.in.Buffered() < commonSize {
		return false
	}
	head, _ := r.in.Peek(commonSize) // it is buffered
	return int64(le.Uint32(head[4:])) <= int64(r.in.Buffered())
}

// Read returns the next PDU, which is valid until the next call. The error is io.EOF only between two PDUs.
func (r *Reader) Read() (PDU, error) {
	if _, err := io.ReadFull(r.in, r.head[:commonSize]); err != nil {
		return PDU{}, err
	}
	t, flags, size := Type(r.head[0]), r.head[1], int(r.head[2])
	if size == 0 || size != t.headerSize() {
		return PDU{}, Violation(FaultHeader, "a PDU of type %d has a header of %d bytes: this is no NVMe/TCP", t, size)
	}
	end := size + digestSize*int(r.digests(t, false))
	if err := r.fill(r.head[commonSize:end]); err != nil {
		return PDU{}, err
	}
	if end > size && le.Uint32(r.head[size:]) != digest(r.head[:size]) {
		return PDU{}, Violation(FaultHeaderDigest, "a PDU's header has a wrong digest")
	}

	total := int64(le.Uint32(r.head[4:]))
	digests := r.digests(t, total > int64(end))
	if flags&(flagHeaderDigest|flagDataDigest) != digests {
		return PDU{}, Violation(FaultHeader, "a PDU has other digests than were agreed")
	}
	p := PDU{Type: t, Flags: flags &^ digests, Header: r.head[commonSize:size]}
	if total == int64(end) {
		return p, nil
	}
	var err error
	p.Data, err = r.readData(t, end, total, digests&flagDataDigest != 0)
	return p, err
}

// readData reads the rest of a PDU of total bytes, of which the header has taken some.
func (r *Reader) readData(t Type, taken int, total int64, hasDigest bool) ([]byte, error) {
	offset, trailer := int(r.head[3]), 0
	if t.isTermination() { // it names no offset
		offset = taken
	}
	if hasDigest {
		trailer = digestSize
	}
	n, most := total-int64(offset+trailer), min(t.maxData(), r.Limit())
	switch {
	case offset < taken || n <= 0:
		return nil, Violation(FaultHeader, "a PDU of %d bytes has its data at byte %d", total, offset)
	case n > int64(most):
		return nil, Violation(FaultLimit, "a PDU of type %d has %d bytes of data, and may have %d", t, n, most)
	}
	if err := r.fill(r.head[taken:offset]); err != nil {
		return nil, err
	}

	const firstStep = 16 << 10
	r.data = r.data[:0]
	for want := int(n) + trailer; len(r.data) < want; { // a peer that only claims a length gets little memory
		have := len(r.data)
		next := min(want, max(cap(r.data), 2*have, firstStep))
		r.data = slices.Grow(r.data, next-have)[:next]
		if err := r.fill(r.data[have:]); err != nil {
			return nil, err
		}
	}
	if hasDigest && le.Uint32(r.data[n:]) != digest(r.data[:n]) {
		return nil, Violation(FaultHeader, "a PDU's data has a wrong digest")
	}
	return r.data[:n], nil
}

func (r *Reader) fill(p []byte) error {
	_, err := io.ReadFull(r.in, p)
	if err == io.EOF { //nolint:errorlint // ReadFull returns it unwrapped
		return io.ErrUnexpectedEOF
	}
	return err
}

// Transfer is the header of an R2T, an H2CData or a C2HData.
type Transfer struct {
	ID, Tag        uint16 // of the command, and of the R2T
	Offset, Length uint32 // in the command's data
}

// PDU returns a PDU with this header.
func (t Transfer) PDU(kind Type, flags byte, data []byte) PDU {
	h := make([]byte, 12)
	le.PutUint16(h, t.ID)
	le.PutUint16(h[2:], t.Tag)
	le.PutUint32(h[4:], t.Offset)
	le.PutUint32(h[8:], t.Length)
	return PDU{kind, flags, h, data}
}

// Transfer decodes the header of an R2T, an H2CData or a C2HData.
func (p *PDU) Transfer() Transfer {
	h := p.Header
	return Transfer{le.Uint16(h), le.Uint16(h[2:]), le.Uint32(h[4:]), le.Uint32(h[8:])}
}

// digest is that of headers and of data.
func digest(b []byte) uint32 { return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)) }
