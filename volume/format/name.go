package format

import (
	"encoding/binary"
	"encoding/hex"
	"strings"
)

// Kind is the kind of an object.
type Kind byte

// The kinds of objects, by the letter in their names.
const (
	KindSegment    Kind = 's'
	KindPages      Kind = 'p'
	KindCheckpoint Kind = 'c'
	KindMerged     Kind = 'm' // what was left of several segments
	KindCopy       Kind = 'd' // a checkpoint's second copy, with the same bytes
	KindStage      Kind = 't' // a future segment, whose blocks records of the log name
)

// Name names an object in the store.
type Name struct {
	Volume ID
	Kind   Kind
	Number
}

// String returns the name as it is in the store.
func (n Name) String() string {
	b := make([]byte, 0, 36+3+3*16+2)
	b = append(n.Volume.append(b), '/', byte(n.Kind), '/')
	return string(n.append(b))
}

// appendHex appends 16 digits. Each read of a block names an object, so this does not use fmt.
func appendHex(b []byte, n uint64) []byte {
	var be [8]byte
	binary.BigEndian.PutUint64(be[:], n)
	return hex.AppendEncode(b, be[:])
}

// ParseName reads a name. It returns false for the name of something else.
func ParseName(text string) (Name, bool) {
	var n Name
	volume, rest, _ := strings.Cut(text, "/")
	kind, number, _ := strings.Cut(rest, "/")
	var ok bool
	if n.Volume, ok = ParseID(volume); !ok || len(kind) != 1 {
		return n, false
	}
	n.Kind = Kind(kind[0])
	n.Number, ok = ParseNumber(number)
	return n, ok && strings.Contains("spcmdt", kind)
}

// ParseNumber reads the last part of an object's name.
func ParseNumber(text string) (n Number, ok bool) {
	var b [3 * 8]byte
	if !parseHex(b[:0], text, 8, 8, 8) {
		return n, false
	}
	be := binary.BigEndian
	return Number{Number: be.Uint64(b[:]), Term: Term{Epoch: be.Uint64(b[8:]), Nonce: be.Uint64(b[16:])}}, true
}

// parseHex appends groups of so many bytes, in lower case and separated by hyphens, to a slice that
// has room for them. It allocates nothing, because each remote read parses a name.
func parseHex(to []byte, text string, groups ...int) bool {
	for i, n := range groups {
		digits, rest, more := strings.Cut(text, "-")
		if len(digits) != 2*n || more != (i+1 < len(groups)) || strings.ToLower(digits) != digits {
			return false
		}
		var err error
		if to, err = hex.AppendDecode(to, []byte(digits)); err != nil {
			return false
		}
		text = rest
	}
	return true
}

// String returns the usual form of a UUID.
func (id ID) String() string { return string(id.append(nil)) }

func (id ID) append(b []byte) []byte {
	b = append(hex.AppendEncode(b, id[:4]), '-')
	b = append(hex.AppendEncode(b, id[4:6]), '-')
	b = append(hex.AppendEncode(b, id[6:8]), '-')
	b = append(hex.AppendEncode(b, id[8:10]), '-')
	return hex.AppendEncode(b, id[10:])
}

// ParseID reads the usual form of a UUID, in lower case.
func ParseID(text string) (ID, bool) {
	var id ID
	ok := parseHex(id[:0], text, 4, 2, 2, 2, 6)
	return id, ok
}
