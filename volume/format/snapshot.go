package format

import (
	"encoding/binary"
	"fmt"
	"regexp"
)

const (
	changeFixed  = 40
	changeTake   = 1
	changeDelete = 2

	snapshotSize    = 168
	snapshotName    = 104
	snapshotDeleted = 1
	snapshotMapOnly = 2
	snapshotFull    = 4

	// MaxSnapshotName is the maximum length of a snapshot's name.
	MaxSnapshotName = 63
	// MaxSnapshots is the maximum number of snapshots in a checkpoint.
	MaxSnapshots = 4096
	// MaxHolders is the maximum number of clones of a snapshot.
	MaxHolders = 4096
)

var snapshotPattern = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._:+-]{0,62}$`) // read-only

// IsSnapshotName reports whether a snapshot may have the name.
func IsSnapshotName(name string) bool { return snapshotPattern.MatchString(name) }

// SnapshotChange is the payload of an OpSnapshot: a snapshot is taken or deleted.
//
//	0   u8   1 taken, 2 deleted
//	1   u8   length of the name
//	2   6 bytes of zeroes
//	8   i64  when it was taken, in milliseconds since 1970
//	16  UUID of the snapshot
//	32  u64  size of the disk in bytes, if it is taken
//	40  the name, if it is taken
type SnapshotChange struct {
	ID     ID
	Delete bool
	Name   string
	Time   int64
	Size   uint64
}

// Encode returns the payload.
func (c *SnapshotChange) Encode() []byte {
	b := make([]byte, changeFixed, changeFixed+len(c.Name))
	b[0], b[1] = changeTake, byte(len(c.Name))
	if c.Delete {
		b[0] = changeDelete
	}
	binary.LittleEndian.PutUint64(b[8:], uint64(c.Time))
	copy(b[16:], c.ID[:])
	binary.LittleEndian.PutUint64(b[32:], c.Size)
	return append(b, c.Name...)
}

// DecodeSnapshotChange reads the payload.
func DecodeSnapshotChange(b []byte) (SnapshotChange, error) {
	if len(b) < changeFixed || len(b) != changeFixed+int(b[1]) {
		return SnapshotChange{}, fmt.Errorf("%w: change of a snapshot with %d bytes", ErrCorrupt, len(b))
	}
	if (b[0] != changeTake && b[0] != changeDelete) || b[2]|b[3]|b[4]|b[5]|b[6]|b[7] != 0 {
		return SnapshotChange{}, fmt.Errorf("%w: change %x of a snapshot", ErrVersion, b[:8])
	}
	le := binary.LittleEndian
	c := SnapshotChange{ID: ID(b[16:]), Delete: b[0] == changeDelete, Name: string(b[changeFixed:]), Time: int64(le.Uint64(b[8:])), Size: le.Uint64(b[32:])}
	if c.Delete && (c.Name != "" || c.Size != 0) || !c.Delete && (!IsSnapshotName(c.Name) || !isSize(c.Size)) {
		return SnapshotChange{}, fmt.Errorf("%w: a snapshot with the name %q and %d bytes", ErrCorrupt, c.Name, c.Size)
	}
	return c, nil
}

// SnapshotRecord is a change of a snapshot that the store has and that no checkpoint includes yet.
type SnapshotRecord struct {
	SnapshotChange
	End     uint64 // LSN after its record
	Segment uint64 // the last segment before it
}

// Snapshot is an entry of a checkpoint for an older disk, which is kept. The map of that is the one in its own checkpoint; its objects are
// in the newest table.
//
//	0    UUID of the snapshot
//	16   u64  its place in the order of snapshots
//	24   i64  when that was, in milliseconds since 1970
//	32   u64  size of the disk in bytes
//	40   number, epoch and nonce of its checkpoint, u64 each
//	64   u64  the last segment that it includes
//	72   u64  the highest number of an object of kind p or m then
//	80   u64  the highest such place when the disk was last rolled back to it, or 0
//	88   u64  blocks that only it needs; a hint
//	96   u32  flags: 1 if it is deleted, 2 if its checkpoint is map-only, 4 if it also keeps the checkpoint with the next number
//	100  u32  clones that need it
//	104  u8   length of the name
//	105  63 bytes for the name
//	168  the UUIDs of these clones
type Snapshot struct {
	ID          ID
	Name        string
	At          uint64 // its place in the order of snapshots
	Time        int64
	Size        uint64
	Checkpoint  Number
	LastSegment uint64
	LastObject  uint64
	// RolledBack is the highest place when the disk was last rolled back to it, or 0: what came between leads to nothing new. After a second rollback
	// to it, the place is one that no snapshot has.
	RolledBack uint64
	Alone      uint64 // blocks that only it needs; a hint
	Deleted    bool   // its name is free, and its blocks are not yet
	Holders    []ID   // volumes that were cloned from it, and still need it
	// MapOnly says that its checkpoint is map-only, and KeepsFull that it also keeps [Snapshot.Full].
	MapOnly, KeepsFull bool
}

// bytes is the size of the entry.
func (s *Snapshot) bytes() int { return snapshotSize + len(s.Holders)*len(ID{}) }

func (s *Snapshot) append(b []byte) []byte {
	le, at := binary.LittleEndian, len(b)
	b = append(b, make([]byte, snapshotSize)...)
	p := b[at:]
	copy(p, s.ID[:])
	le.PutUint64(p[16:], s.At)
	le.PutUint64(p[24:], uint64(s.Time))
	le.PutUint64(p[32:], s.Size)
	putNumber(p[40:], s.Checkpoint)
	for i, n := range []uint64{s.LastSegment, s.LastObject, s.RolledBack, s.Alone} {
		le.PutUint64(p[64+i*8:], n)
	}
	if s.Deleted {
		p[96] |= snapshotDeleted
	}
	if s.MapOnly {
		p[96] |= snapshotMapOnly
	}
	if s.KeepsFull {
		p[96] |= snapshotFull
	}
	le.PutUint32(p[100:], uint32(len(s.Holders)))
	p[snapshotName] = byte(len(s.Name))
	copy(p[snapshotName+1:], s.Name)
	for _, id := range s.Holders {
		b = append(b, id[:]...)
	}
	return b
}

// decodeSnapshot reads the first entry. It returns an error without text.
func decodeSnapshot(b []byte) (Snapshot, error) {
	if len(b) < snapshotSize {
		return Snapshot{}, ErrCorrupt
	}
	le := binary.LittleEndian
	s := Snapshot{
		ID: ID(b), At: le.Uint64(b[16:]), Time: int64(le.Uint64(b[24:])), Size: le.Uint64(b[32:]), Checkpoint: number(b[40:]),
		LastSegment: le.Uint64(b[64:]), LastObject: le.Uint64(b[72:]), RolledBack: le.Uint64(b[80:]), Alone: le.Uint64(b[88:]), Deleted: b[96]&snapshotDeleted != 0,
		MapOnly: b[96]&snapshotMapOnly != 0, KeepsFull: b[96]&snapshotFull != 0,
	}
	if le.Uint32(b[96:])&^(snapshotDeleted|snapshotMapOnly|snapshotFull) != 0 {
		return s, ErrVersion
	}
	holders := le.Uint32(b[100:])
	if holders > MaxHolders || int(holders)*len(ID{}) > len(b)-snapshotSize {
		return s, ErrCorrupt
	}
	for i := range int(holders) {
		s.Holders = append(s.Holders, ID(b[snapshotSize+i*len(ID{}):]))
	}
	n := int(b[snapshotName])
	if n > MaxSnapshotName || !IsSnapshotName(string(b[snapshotName+1:][:n])) || s.Checkpoint.Number == 0 || s.LastSegment > MaxNumber || !isSize(s.Size) {
		return s, ErrCorrupt
	}
	s.Name = string(b[snapshotName+1:][:n])
	return s, nil
}

// isSize reports whether a disk can have this size.
func isSize(n uint64) bool { return n > 0 && n <= MaxSize && n%BlockSize == 0 }
