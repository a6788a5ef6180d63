package format

import (
	"encoding/binary"
	"slices"
)

// WrappedKeys are all data keys of a volume, the oldest first, encrypted with a master key.
type WrappedKeys struct {
	Digest    string // of the data keys; it stays the same under another master key
	MasterKey string // its name
	Sealed    string
}

// Keys says how the blocks of a volume are encrypted. A value does not change. A checkpoint has it as four fields,
// each after its u32 length: the three of [WrappedKeys], and the u64 numbers of Firsts.
type Keys struct {
	WrappedKeys
	// Firsts has the number of the first segment of each data key, in ascending order. Earlier segments are those of
	// an origin that is not encrypted; a flatten encrypts them, and lowers the first number. The log has the last key.
	Firsts []uint64
}

// Index returns which data key a stored block has, or -1 if the block is not encrypted.
func (k *Keys) Index(ref Ref) int {
	after, _ := slices.BinarySearch(k.Firsts, ref.Number()+1)
	return after - 1
}

// append adds nothing for nil.
func (k *Keys) append(b []byte) []byte {
	if k == nil {
		return b
	}
	var firsts []byte
	for _, n := range k.Firsts {
		firsts = binary.LittleEndian.AppendUint64(firsts, n)
	}
	for _, field := range []string{k.Digest, k.MasterKey, k.Sealed, string(firsts)} {
		b = append(binary.LittleEndian.AppendUint32(b, uint32(len(field))), field...)
	}
	return b
}

func (k *Keys) bytes() int {
	if k == nil {
		return 0
	}
	return 4*4 + len(k.Digest) + len(k.MasterKey) + len(k.Sealed) + 8*len(k.Firsts)
}

// decodeKeys reads the keys with which b begins. It returns nil if they are invalid.
func decodeKeys(b []byte) *Keys {
	var fields [4][]byte
	le := binary.LittleEndian
	for i := range fields {
		if len(b) < 4 || uint64(le.Uint32(b)) > uint64(len(b)-4) {
			return nil
		}
		fields[i], b = b[4:][:le.Uint32(b)], b[4:][le.Uint32(b):]
	}
	k := &Keys{WrappedKeys: WrappedKeys{string(fields[0]), string(fields[1]), string(fields[2])}}
	for b = fields[3]; len(b) >= 8; b = b[8:] {
		k.Firsts = append(k.Firsts, le.Uint64(b))
	}
	if len(b) > 0 || len(k.Firsts) == 0 || !slices.IsSorted(k.Firsts) {
		return nil
	}
	return k
}
