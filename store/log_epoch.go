package store

import (
	"fmt"
	"strings"

	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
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

// nextEpoch returns the epoch after the record's, in this cluster generation, and at least least.
func nextEpoch(rec *schema.LogRecord, generation, least uint64, p *view.Promises) (uint64, error) {
	from := rec.LastEpoch()
	if from >= MaxLife<<view.GenerationShift && generation < MaxLife {
		back := max(p.Epoch, rec.EpochsFrom, generation<<view.GenerationShift) + unfencedEpochs
		switch {
		case back >= from:
		case len(p.Silent) < rec.AckQuorum: // an open needs that many answers
			from = back
		case from == MaxEpoch:
			return 0, fmt.Errorf("log %s: its record has the highest possible epoch. It can be lowered to the replicas' epochs "+
				"when their daemons have reported them; start the daemons %s: %w", rec.Name,
				strings.Join(p.Silent, ", "), ErrConflict)
		}
	}
	known := max(from, p.Epoch, min(generation+forgottenGenerations, MaxLife)<<view.GenerationShift)
	if least > known && least-known > MaxEpochJump {
		return 0, refuse.Invalid("min_epoch", "%d is too high: the log is in epoch %d, "+
			"and its replicas in epoch %d at most; use a replica's epoch plus one, or omit min_epoch",
			least, rec.Epoch, p.Epoch)
	}
	next := max(from+1, generation<<view.GenerationShift, least)
	if next > MaxEpoch {
		return 0, fmt.Errorf("log %s has no epochs left, because a replica is in epoch %d; copy its records with `graven pool export` "+
			"and create another log: %w", rec.Name, p.Epoch, ErrConflict)
	}
	return next, nil
}
