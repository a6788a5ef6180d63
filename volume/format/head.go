package format

import (
	"encoding/binary"
	"fmt"
)

const (
	headMagic  = 0x44485647 // "GVHD"
	headFixed  = 64
	writerSize = 24
	headEnd    = 24 // since version 2
	recordHead = 20 // of the change of a snapshot

	// headSnapshots is the version of a head that names changes of snapshots.
	headSnapshots = 3

	// wideHeadVersion is added to the version of a head with more than MaxStores stores.
	wideHeadVersion = 256
	// stagedHeadVersion is added to the version of a head of a volume of version 3.
	stagedHeadVersion = 512

	// MaxStores is the maximum number of stores in a head without wideHeadVersion.
	MaxStores = 4
	// maxWideStores is the maximum number of stores in any head: one store, and five copies of each of its parts.
	maxWideStores = 1 + 256*5
	// MaxRecords is the maximum number of changes of snapshots in a head.
	MaxRecords = 128
	// MaxWriters is the maximum number of writers in a head: of the segments behind its
	// checkpoint.
	MaxWriters = 32
)

// ID is a UUID: of a volume or a store.
type ID [16]byte

// Term is the epoch and the nonce in which a writer had the log open. No other writer has the
// same.
type Term struct {
	Epoch, Nonce uint64
}

// Writer says that the segments from First on, up to the next writer's, were written in a term.
type Writer struct {
	First uint64
	Term
}

// Head says what in the store belongs to the disk. The newest head in the log counts.
type Head struct {
	// Version is the format of the volume, as a decoded head has it. Encode always writes Version3.
	Version     uint32
	Size        uint64 // of the disk, in bytes
	Upto        uint64 // the store holds all records below this LSN
	LastSegment uint64 // 0 if there is none
	Checkpoint  Number // zero if there is none
	Stores      []ID
	Writers     []Writer         // of the segments after the checkpoint's last one, in the order of First
	LastTerm    Term             // in which the last segment was written; zero in version 1
	Records     []SnapshotRecord // changes of snapshots below Upto that the checkpoint does not include, in the order of LSNs
}

// Number names an object of a volume and a kind.
type Number struct {
	Number uint64
	Term
}

// String returns the last part of the object's name.
func (n Number) String() string { return string(n.append(nil)) }

func (n Number) append(b []byte) []byte {
	b = append(appendHex(b, n.Number), '-')
	b = append(appendHex(b, n.Epoch), '-')
	return appendHex(b, n.Nonce)
}

// Encode returns the payload of the log record.
func (h *Head) Encode() []byte {
	if len(h.Stores) > maxWideStores || len(h.Writers) > MaxWriters || len(h.Records) > MaxRecords {
		panic(fmt.Sprintf("volume format: a head with %d stores, %d writers and %d changes of snapshots", len(h.Stores), len(h.Writers), len(h.Records)))
	}
	b := make([]byte, headFixed, headFixed+len(h.Stores)*len(ID{})+len(h.Writers)*writerSize+headEnd)
	le := binary.LittleEndian
	le.PutUint32(b, headMagic)
	version := uint32(Version2)
	if len(h.Records) > 0 {
		version = headSnapshots
	}
	if len(h.Stores) > MaxStores {
		version |= wideHeadVersion
	}
	le.PutUint32(b[4:], version|stagedHeadVersion)
	le.PutUint64(b[8:], h.Size)
	le.PutUint64(b[16:], h.Upto)
	le.PutUint64(b[24:], h.LastSegment)
	putNumber(b[32:], h.Checkpoint)
	le.PutUint32(b[56:], uint32(len(h.Stores)))
	le.PutUint32(b[60:], uint32(len(h.Writers)))
	for _, id := range h.Stores {
		b = append(b, id[:]...)
	}
	for _, w := range h.Writers {
		b = le.AppendUint64(b, w.First)
		b = le.AppendUint64(b, w.Epoch)
		b = le.AppendUint64(b, w.Nonce)
	}
	b = le.AppendUint64(b, h.LastTerm.Epoch)
	b = le.AppendUint64(b, h.LastTerm.Nonce)
	b = le.AppendUint64(b, uint64(len(h.Records)))
	for i := range h.Records {
		r := &h.Records[i]
		payload := r.Encode()
		b = le.AppendUint64(b, r.End)
		b = le.AppendUint64(b, r.Segment)
		b = le.AppendUint32(b, uint32(len(payload)))
		b = append(b, payload...)
	}
	return b
}

func putNumber(b []byte, n Number) {
	le := binary.LittleEndian
	le.PutUint64(b, n.Number)
	le.PutUint64(b[8:], n.Epoch)
	le.PutUint64(b[16:], n.Nonce)
}

func number(b []byte) Number {
	le := binary.LittleEndian
	return Number{le.Uint64(b), Term{le.Uint64(b[8:]), le.Uint64(b[16:])}}
}

// DecodeHead reads the payload of a head's record.
func DecodeHead(b []byte) (*Head, error) {
	le := binary.LittleEndian
	if len(b) < headFixed || le.Uint32(b) != headMagic {
		return nil, fmt.Errorf("%w: head of %d bytes", ErrCorrupt, len(b))
	}
	version, end, snapshots := le.Uint32(b[4:])&^(wideHeadVersion|stagedHeadVersion), 0, false
	staged := le.Uint32(b[4:])&stagedHeadVersion != 0
	switch {
	case version == Version1 && !staged:
	case version == headSnapshots:
		version, snapshots = Version2, true
		fallthrough
	case version == Version2:
		end = headEnd
	default:
		return nil, fmt.Errorf("%w: head of version %d", ErrVersion, le.Uint32(b[4:]))
	}
	stores, writers := le.Uint32(b[56:]), le.Uint32(b[60:])
	if !allowsStores(le.Uint32(b[4:]), stores) || writers > MaxWriters || len(b) < headFixed+int(stores)*len(ID{})+int(writers)*writerSize+end {
		return nil, fmt.Errorf("%w: head of %d bytes with %d stores and %d writers", ErrCorrupt, len(b), stores, writers)
	}
	h := &Head{
		Version: version, Size: le.Uint64(b[8:]), Upto: le.Uint64(b[16:]), LastSegment: le.Uint64(b[24:]),
		Checkpoint: number(b[32:]),
	}
	if staged {
		h.Version = Version3
	}
	if !isSize(h.Size) || h.LastSegment > MaxNumber || h.Checkpoint.Number > MaxNumber {
		return nil, fmt.Errorf("%w: head %+v", ErrCorrupt, h)
	}
	b = b[headFixed:]
	for range stores {
		h.Stores = append(h.Stores, ID(b))
		b = b[len(ID{}):]
	}
	first := uint64(0)
	for range writers {
		w := Writer{le.Uint64(b), Term{le.Uint64(b[8:]), le.Uint64(b[16:])}}
		if w.First <= first || w.First > h.LastSegment {
			return nil, fmt.Errorf("%w: head with writers out of order", ErrCorrupt)
		}
		first = w.First
		h.Writers = append(h.Writers, w)
		b = b[writerSize:]
	}
	if version == Version2 {
		h.LastTerm = Term{le.Uint64(b), le.Uint64(b[8:])}
		records := le.Uint64(b[16:])
		b = b[end:]
		if snapshots != (records > 0) || records > MaxRecords {
			return nil, fmt.Errorf("%w: head with %d changes of snapshots", ErrCorrupt, records)
		}
		for range records {
			var err error
			if b, err = h.decodeRecord(b); err != nil {
				return nil, err
			}
		}
	}
	if len(b) > 0 {
		return nil, fmt.Errorf("%w: head with %d bytes too many", ErrCorrupt, len(b))
	}
	return h, nil
}

// allowsStores reports whether a head of this version can have so many stores.
func allowsStores(version, stores uint32) bool {
	return stores <= maxWideStores && (stores > MaxStores) == (version&wideHeadVersion != 0)
}

// decodeRecord reads the next change of a snapshot, and returns what follows it.
func (h *Head) decodeRecord(b []byte) ([]byte, error) {
	le := binary.LittleEndian
	if len(b) < recordHead || uint64(le.Uint32(b[16:])) > uint64(len(b)-recordHead) {
		return nil, fmt.Errorf("%w: head that ends in a change of a snapshot", ErrCorrupt)
	}
	r, end := SnapshotRecord{End: le.Uint64(b), Segment: le.Uint64(b[8:])}, recordHead+int(le.Uint32(b[16:]))
	if n := len(h.Records); r.End > h.Upto || r.Segment > h.LastSegment || n > 0 && (r.End <= h.Records[n-1].End || r.Segment < h.Records[n-1].Segment) {
		return nil, fmt.Errorf("%w: head with changes of snapshots out of order", ErrCorrupt)
	}
	var err error
	r.SnapshotChange, err = DecodeSnapshotChange(b[recordHead:end])
	h.Records = append(h.Records, r)
	return b[end:], err
}

// TermOf returns the term in which a segment behind the checkpoint was written. It returns false
// if the head doesn't say so.
func (h *Head) TermOf(segment uint64) (Term, bool) {
	for i := len(h.Writers) - 1; i >= 0; i-- {
		if h.Writers[i].First <= segment {
			return h.Writers[i].Term, segment <= h.LastSegment
		}
	}
	return Term{}, false
}
