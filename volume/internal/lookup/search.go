package lookup

import (
	"cmp"
	"context"
	"iter"
	"slices"

	"github.com/gravenio/graven/volume/format"
)

// Unproven says when a checkpoint counts although nothing proves that it was committed. A gateway
// may have ended before the commit, or between the commit and the second copy.
type Unproven int

const (
	// Never is for callers that have the control plane's record.
	Never Unproven = iota
	// OfLastGateway counts it if no later gateway has stored anything, which would have completed
	// or removed it; or if no other checkpoint counts. It is for callers that have only the store.
	OfLastGateway
	// IfProvenIsGone counts it if the newest proven checkpoint is not listed. A full store has no
	// second copies, and a gateway deletes a checkpoint only after it has committed a newer one.
	IfProvenIsGone
	// Always is for callers that change nothing, and must know of a snapshot as soon as it exists.
	Always
)

// Search is a search for a volume's newest checkpoint.
type Search struct {
	Reader
	// Listed has the volume's objects. Only OfLastGateway needs more than those of the [Kinds].
	Listed iter.Seq[format.Name]
	// Committed has the checkpoints that the caller knows from a head or a record. Zeros are ignored.
	Committed []format.Number
	Unproven  Unproven
	// NoFallback ends the search at a lost checkpoint, instead of trying the next older one.
	NoFallback bool
}

// Result is the result of a [Search].
type Result struct {
	// Top is the checkpoint, and At its number. Both are zero if none counts, or all are lost.
	Top *format.Checkpoint
	At  format.Number
	// Lost has the newer checkpoints that count and are lost, the newest first. Why is the error of the first.
	Lost []format.Number
	Why  error
	// Highest is the highest number of a proven checkpoint or map, in any epoch.
	Highest uint64
}

// Compare orders objects of one kind by age. A fenced gateway may have stored higher numbers than
// its successor, so the epoch comes first.
func Compare(a, b format.Number) int {
	return cmp.Or(cmp.Compare(a.Epoch, b.Epoch), cmp.Compare(a.Number, b.Number))
}

// Newest returns the newest checkpoint that counts and can be read. An error without a reason in
// s.Lost ends the search.
func (s Search) Newest(ctx context.Context) (Result, error) {
	var r Result
	all := s.candidates()
	for {
		r.Highest = all.highest
		c := all.next(s.Unproven)
		if c == nil {
			return r, nil
		}
		switch top, _, err := s.Read(ctx, c.at); {
		case IsLost(err, s.Lost):
			c.lost, r.Lost, r.Why = true, append(r.Lost, c.at), cmp.Or(r.Why, err)
			if s.NoFallback {
				return r, nil
			}
		case err != nil:
			return r, err
		case top.MapOnly:
			all.dropMap(c)
		default:
			r.Top, r.At = top, c.at
			return r, nil
		}
	}
}

// candidate is a checkpoint, or a map that has not been read yet.
type candidate struct {
	at                   format.Number
	listed, proven, lost bool
	known                bool // to the caller
}

// isAfter reports whether c is to be tried before other, which may be nil. After a restore of etcd,
// two gateways can have had one epoch.
func (c *candidate) isAfter(other *candidate) bool {
	switch {
	case other == nil:
		return true
	case Compare(c.at, other.at) != 0:
		return Compare(c.at, other.at) > 0
	case c.known != other.known:
		return c.known
	}
	return c.at.Nonce > other.at.Nonce
}

// candidates is the state of a search.
type candidates struct {
	all       map[format.Number]*candidate
	lastEpoch uint64 // of any listed object
	highest   uint64
	passedMap bool // a proven one
}

func (s Search) candidates() *candidates {
	cs := &candidates{all: map[format.Number]*candidate{}}
	for n := range s.Listed {
		cs.lastEpoch = max(cs.lastEpoch, n.Epoch)
		if slices.Contains(Kinds, n.Kind) {
			cs.add(n.Number, n.Kind == format.KindCopy).listed = true
		}
	}
	for _, at := range s.Committed {
		if at.Number > 0 {
			cs.add(at, true).known = true
		}
	}
	return cs
}

func (cs *candidates) add(at format.Number, proven bool) *candidate {
	if cs.all[at] == nil {
		cs.all[at] = &candidate{at: at}
	}
	if proven {
		cs.all[at].proven, cs.highest = true, max(cs.highest, at.Number)
	}
	return cs.all[at]
}

// dropMap passes a map's proof on to the checkpoint after it. Only the newest map's checkpoint
// can be missed: gateways delete those of older maps.
func (cs *candidates) dropMap(c *candidate) {
	delete(cs.all, c.at)
	if full := format.AfterMap(c.at); c.proven && (!cs.passedMap || cs.all[full] != nil) {
		cs.add(full, true)
		cs.passedMap = true
	}
}

// next returns the candidate to read, or nil.
func (cs *candidates) next(unproven Unproven) *candidate {
	best, some := cs.newest(func(c *candidate) bool {
		return c.proven || unproven == OfLastGateway && c.at.Epoch == cs.lastEpoch
	})
	isGone := best != nil && !best.listed
	if unproven == Always || unproven == OfLastGateway && !some || unproven == IfProvenIsGone && isGone {
		best, _ = cs.newest(func(*candidate) bool { return true })
	}
	return best
}

// newest returns the newest candidate that counts and is not lost, and whether any counts.
func (cs *candidates) newest(counts func(*candidate) bool) (best *candidate, some bool) {
	for _, c := range cs.all {
		if !counts(c) {
			continue
		}
		if some = true; !c.lost && c.isAfter(best) {
			best = c
		}
	}
	return best, some
}
