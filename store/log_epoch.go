package store

import (
	"fmt"
	"strings"

	"github.com/gravenio/graven/store/internal/schema"
)

// A log's epoch only grows, and a replica never accepts a lower epoch than it has seen. A client
// that requests an arbitrary epoch could therefore use up all epochs of the log. So the increase
// that a client can request is limited. If a record has reached the highest epoch anyway, it is
// lowered to the replicas' epochs. That is safe, because a replica refuses any lower epoch and
// reports its own.

const (
	// MaxEpochJump limits how far min_epoch may exceed the log's known epochs. It leaves room for
	// opens that a restored etcd has forgotten.
	MaxEpochJump = uint64(1) << 32
	// forgottenGenerations is how many cluster generations may be missing from the record. Replicas
	// have their epochs if etcd was restored more than once, each time from an older copy.
	forgottenGenerations = 16
	// unfencedEpochs are skipped when the epoch is lowered: they may have been assigned to writers
	// that have not reached any replica.
	unfencedEpochs = uint64(1) << 20
)

// promises holds the epochs of a log's replicas, as their daemons have reported them.
type promises struct {
	epoch  uint64   // the highest
	silent []string // daemons of replicas in the set that have not reported
}

// promises considers reports of this cluster generation only.
func (t *tables) promises(rec *schema.LogRecord, generation uint64) promises {
	var p promises
	for _, r := range rec.Replicas {
		var reported *ReplicaSummary
		d := t.daemons[r.DaemonID]
		here := d != nil && d.live != nil && d.live.rec.Generation == generation
		if here {
			reported = d.live.summaries[r.ReplicaID]
		}
		switch {
		case reported != nil:
			p.epoch = max(p.epoch, reported.Epoch)
		case r.State == ReplicaPresent || r.State == ReplicaAllocated && !here:
			p.silent = append(p.silent, r.DaemonID)
		}
	}
	return p
}

func (v *View) promises(rec *schema.LogRecord, generation uint64) promises {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.t.promises(rec, generation)
}

// nextEpoch returns the epoch after the record's, in this cluster generation, and at least least.
func nextEpoch(rec *schema.LogRecord, generation, least uint64, p *promises) (uint64, error) {
	from := rec.LastEpoch()
	if from >= MaxLife<<generationShift && generation < MaxLife {
		back := max(p.epoch, rec.EpochsFrom, generation<<generationShift) + unfencedEpochs
		switch {
		case back >= from:
		case len(p.silent) < rec.AckQuorum: // an open needs that many answers
			from = back
		case from == MaxEpoch:
			return 0, fmt.Errorf("log %s: its record has the highest possible epoch. It can be lowered to the replicas' epochs "+
				"when their daemons have reported them; start the daemons %s: %w", rec.Name, strings.Join(p.silent, ", "), ErrConflict)
		}
	}
	known := max(from, p.epoch, min(generation+forgottenGenerations, MaxLife)<<generationShift)
	if least > known && least-known > MaxEpochJump {
		return 0, invalid("min_epoch", "%d is too high: the log is in epoch %d, and its replicas in epoch %d at most; use a replica's epoch plus one, or omit min_epoch",
			least, rec.Epoch, p.epoch)
	}
	next := max(from+1, generation<<generationShift, least)
	if next > MaxEpoch {
		return 0, fmt.Errorf("log %s has no epochs left, because a replica is in epoch %d; copy its records with `graven pool export` "+
			"and create another log: %w", rec.Name, p.epoch, ErrConflict)
	}
	return next, nil
}
