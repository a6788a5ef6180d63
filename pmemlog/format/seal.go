package format

import (
	"cmp"
	"slices"
)

// Limits of a header slot.
const (
	MaxSeals    = 32 // the newest ones are kept
	MaxReplicas = 7  // in a log's replica set
)

// Seal is the record that starts an epoch: the epoch begins at T. The writer that opened
// the epoch has chosen the records before T, and they are part of the log.
type Seal struct {
	Epoch      uint64
	Nonce      uint64
	T          uint64 // LSN where the epoch began
	Prev       uint32 // CRC of the record before T
	SetVersion uint64 // version of the replica set that the control plane granted the writer
}

// SealIn is the content of the header write that seals a replica into an epoch.
type SealIn struct {
	Seals []Seal // those of the chosen log, and the writer's own
	Set   []ID   // the replica set, for the newest seal
	Hint  Position
	Tail  uint64 // the replica's tail; the replica refuses the seal unless all below it is persistent
}

// Fence returns the term of the writer that made the seal.
func (s Seal) Fence() Term { return Term{Epoch: s.Epoch, Nonce: s.Nonce} }

// AddSeal returns the seals with s added, ordered by T. It keeps one seal per T, and the
// newest MaxSeals. The given slice is not changed.
func AddSeal(seals []Seal, s Seal) []Seal {
	out := make([]Seal, 0, len(seals)+1)
	for _, o := range seals {
		if o.T != s.T {
			out = append(out, o)
		}
	}
	out = append(out, s)
	SortSeals(out)
	if len(out) > MaxSeals {
		out = out[len(out)-MaxSeals:]
	}
	return out
}

// SortSeals orders seals by T, then by epoch.
func SortSeals(seals []Seal) {
	slices.SortFunc(seals, func(a, b Seal) int {
		return cmp.Or(cmp.Compare(a.T, b.T), cmp.Compare(a.Epoch, b.Epoch))
	})
}

// Pair is a part of a log that one writer has written or confirmed: from First to the next
// pair's First, or to the tail. Two replicas that hold the same LSN in the same epoch with
// the same nonce hold the same bytes up to it. Known is false if the header no longer has
// the seal with the nonce; then the pair proves nothing.
type Pair struct {
	Fence
	First uint64
	Known bool
}

// Agreement returns the highest LSN up to which the pairs prove that two logs hold the same
// bytes, and false if they prove nothing. The pairs must be ordered by First. The tails are
// the LSNs where the logs end.
func Agreement(a []Pair, aTail uint64, b []Pair, bTail uint64) (uint64, bool) {
	var at uint64
	found := false
	for i, p := range a {
		for j, q := range b {
			if !p.Known || !q.Known || p.Fence != q.Fence { // rule: nonce
				continue
			}
			end := min(pairEnd(a, i, aTail), pairEnd(b, j, bTail))
			if end < max(p.First, q.First) {
				continue
			}
			at, found = max(at, end), true
		}
	}
	return at, found
}

func pairEnd(pairs []Pair, i int, tail uint64) uint64 {
	if i+1 < len(pairs) {
		return pairs[i+1].First
	}
	return tail
}
