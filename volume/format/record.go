package format

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// BlockSize is the unit in which a disk is stored, in bytes.
const BlockSize = 4096

// Errors of decoding.
var (
	ErrCorrupt = errors.New("volume format: damaged or not what it should be")
	ErrVersion = errors.New("volume format: written by a newer version of Graven")
)

// Op is what a log record does.
type Op uint8

// The operations.
const (
	OpWrite    Op = 1 // the payload replaces the range
	OpZero     Op = 2 // the range reads as zeroes from then on
	OpHead     Op = 3 // the payload is a Head
	OpSnapshot Op = 4 // the payload is a SnapshotChange
	OpStaged   Op = 5 // the data that the payload names replace the range; see Staged
	OpHandover Op = 6 // as the last record: the volume may have moved to another log; no payload
)

// Change is what a log record changes on the disk.
type Change struct {
	Op     Op
	Offset uint64 // in bytes
	Length uint32 // in bytes
}

// End returns the offset after the range.
func (c Change) End() uint64 { return c.Offset + uint64(c.Length) }

// Encode returns the metadata of the log record.
func (c Change) Encode() (meta [16]byte) {
	meta[0] = byte(c.Op)
	binary.LittleEndian.PutUint32(meta[4:], c.Length)
	binary.LittleEndian.PutUint64(meta[8:], c.Offset)
	return meta
}

// DecodeChange reads the metadata of a log record with a payload of that many bytes.
func DecodeChange(meta [16]byte, payload uint32) (Change, error) {
	le := binary.LittleEndian
	c := Change{Op: Op(meta[0]), Length: le.Uint32(meta[4:]), Offset: le.Uint64(meta[8:])}
	if meta[1] != 0 || meta[2] != 0 || meta[3] != 0 || c.Op < OpWrite || c.Op > OpHandover {
		return c, fmt.Errorf("%w: log record with metadata %x", ErrVersion, meta)
	}
	aligned := c.Offset%BlockSize == 0 && c.Length%BlockSize == 0 && c.Length > 0 && c.Offset <= MaxSize && c.End() <= MaxSize
	switch {
	case c.Op == OpWrite && aligned && payload == c.Length:
	case c.Op == OpStaged && aligned && uint64(payload) == stagedSize(uint64(c.Length)/BlockSize):
	case c.Op == OpZero && aligned && payload == 0:
	case (c.Op == OpHead || c.Op == OpSnapshot) && c.Length == 0 && c.Offset == 0:
	case c == Change{Op: OpHandover} && payload == 0:
	default:
		return c, fmt.Errorf("%w: log record with metadata %x and %d bytes of payload", ErrCorrupt, meta, payload)
	}
	return c, nil
}
