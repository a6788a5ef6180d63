package format

import (
	"encoding/binary"
	"encoding/hex"
	"strconv"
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
	parts := strings.Split(text, "/")
	if len(parts) != 3 || len(parts[1]) != 1 {
		return n, false
	}
	var ok bool
	if n.Volume, ok = ParseID(parts[0]); !ok {
		return n, false
	}
	n.Kind = Kind(parts[1][0])
	n.Number, ok = ParseNumber(parts[2])
	return n, ok && strings.ContainsRune("spcmd", rune(n.Kind))
}

// ParseNumber reads the last part of an object's name.
func ParseNumber(text string) (n Number, ok bool) {
	numbers := strings.Split(text, "-")
	if len(numbers) != 3 {
		return n, false
	}
	for i, to := range []*uint64{&n.Number, &n.Epoch, &n.Nonce} {
		v, err := strconv.ParseUint(numbers[i], 16, 64)
		if err != nil {
			return n, false
		}
		*to = v
	}
	return n, n.String() == text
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
	b, err := hex.DecodeString(strings.ReplaceAll(text, "-", ""))
	if err != nil || len(b) != len(id) {
		return id, false
	}
	id = ID(b)
	return id, id.String() == text
}
