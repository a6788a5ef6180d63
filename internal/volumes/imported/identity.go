package imported

import (
	"encoding/binary"

	"github.com/google/uuid"
)

// ID is that of a snapshot.
type ID = [16]byte

const (
	version = 8
	kindAt  = 8 // the byte that has the kind
	checked = 0xc0
	marks   = 0xe0
)

func identity(id ID) uint64 {
	id[kindAt] = id[7]
	return binary.BigEndian.Uint64(id[kindAt:])
}

func newID(kind byte, identity uint64) ID {
	id := ID(uuid.New())
	binary.BigEndian.PutUint64(id[kindAt:], identity)
	id[6], id[7], id[kindAt] = version<<4, id[kindAt], kind
	return id
}

// Unchecked returns the ID for a snapshot whose export does not name its original.
func Unchecked() ID { return newID(0x80, identity(uuid.New())) }

// CopyOf returns the ID for a snapshot that was exported from this one.
func CopyOf(original ID) ID {
	id := newID(checked, identity(original))
	if IsUnchecked(original) {
		id[kindAt] = original[kindAt]
	}
	if IsFrozen(original) {
		id[6] = frozenCopy
	}
	return id
}

// Is reports whether a snapshot has the data of an export.
func Is(id ID) bool { return id[6]>>4 == version && id[kindAt] < marks }

// IsUnchecked reports whether a snapshot has the data of an export that did not name its original.
func IsUnchecked(id ID) bool { return Is(id) && id[kindAt] < checked }

// Same reports whether two snapshots have the same original, and whether that can be known.
func Same(a, b ID) (same, known bool) {
	same = identity(a) == identity(b)
	return same, same || (!IsUnchecked(a) && !IsUnchecked(b))
}

// Identity returns what a snapshot has in common with its imported copies.
func Identity(id ID) uint64 { return identity(id) }
