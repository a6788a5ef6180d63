package format

import (
	"cmp"
	"encoding/hex"
	"fmt"
)

// Position orders logs: by epoch first, then by LSN. A new writer continues the log with
// the highest position.
type Position struct {
	Epoch uint64
	LSN   uint64
}

// Compare returns -1, 0 or +1 as p is before, at or after q.
func (p Position) Compare(q Position) int {
	return cmp.Or(cmp.Compare(p.Epoch, q.Epoch), cmp.Compare(p.LSN, q.LSN))
}

// After reports whether p is higher than q.
func (p Position) After(q Position) bool { return p.Compare(q) > 0 }

// Max returns the higher of p and q.
func (p Position) Max(q Position) Position {
	if q.After(p) {
		return q
	}
	return p
}

// String returns "epoch/LSN".
func (p Position) String() string { return fmt.Sprintf("%d/%d", p.Epoch, p.LSN) }

// TrimPoint is where a log begins: nothing below LSN is needed any more. Epoch and CRC are
// those of the record that ends there; the next record must follow them when everything has
// been trimmed. The zero TrimPoint is the start of a new log.
type TrimPoint struct {
	LSN   uint64
	Epoch uint64
	CRC   uint32
}

// Position returns the trim point as a position.
func (t TrimPoint) Position() Position { return Position{Epoch: t.Epoch, LSN: t.LSN} }

// Term identifies a writer. A replica that has promised one refuses writes of lower epochs, and of
// the same epoch with another nonce. The nonce tells two writers of the same epoch apart: a
// control plane that was restored from a backup may grant an epoch twice. The zero Term
// promises nothing.
type Term struct {
	Epoch uint64
	Nonce uint64
}

// Fence is another name of Term.
type Fence = Term

// Admits reports whether a replica that has promised f may accept a writer of term g.
func (f Term) Admits(g Term) bool {
	if g.Epoch == f.Epoch {
		return g.Nonce == f.Nonce // rule: nonce
	}
	return g.Epoch > f.Epoch
}

// ID is a 16-byte UUID: of a cluster, a log, a replica or a pool.
type ID [16]byte

// IsZero reports whether the ID is unset.
func (id ID) IsZero() bool { return id == ID{} }

// String returns the usual form of a UUID.
func (id ID) String() string {
	var b [36]byte // without fmt, because each heartbeat names all replicas
	text := hex.AppendEncode(b[:0], id[:4])
	for _, group := range [...][]byte{id[4:6], id[6:8], id[8:10], id[10:]} {
		text = hex.AppendEncode(append(text, '-'), group)
	}
	return string(text)
}
