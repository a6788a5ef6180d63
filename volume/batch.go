package volume

import (
	"context"

	"github.com/gravenio/graven/volume/internal/fastread"
	"github.com/gravenio/graven/volume/internal/gather"
)

var _ fastread.Batcher = (*Volume)(nil)

// Batches reports whether all stored blocks are on other hosts, which can send many at once.
func (v *Volume) Batches() bool {
	store, ok := v.reader.store.backend.(gather.Store)
	return ok && store.GathersAll()
}

// ReadBatch is for the NBD server. It reads several ranges with one round trip to the store, and
// leaves undone what would take longer. Only the reads that are done count as requests.
func (v *Volume) ReadBatch(ctx context.Context, reads []fastread.Read) {
	if v.keys.isLocked() {
		return
	}
	r := v.begin(ctx, OpRead, 0, 0)
	if v.log.AwaitQuorum(r) != nil { // rule: a batch needs the quorum, as each read does
		return
	}
	r.measure(logged, r.begun)
	r.forClient, r.noWait = true, true
	size, runs := v.Size(), make([]run, 0, len(reads))
	for i := range reads {
		c := &reads[i]
		if !isWholeBlocks(c.P, c.Off) || checkRange(size, c.Off, uint64(len(c.P))) != nil {
			continue
		}
		var few [4]run
		own, err := v.plan(r, few[:0], c.P, c.Off/block)
		if c.Done = err == nil; c.Done {
			runs = append(runs, own...)
		}
	}
	r.noWait, r.oneTrip = false, true
	err := v.readPlain(r, runs)
	for i := range reads {
		c := &reads[i]
		if c.Done = c.Done && err == nil; c.Done {
			one := *r
			one.about.Off, one.about.Bytes = c.Off, uint64(len(c.P))
			v.ahead.noteRead(r, c.Off, one.about.Bytes, size)
			_ = v.done(&one, nil) // returns its argument
		}
	}
}

func isWholeBlocks(p []byte, off uint64) bool {
	return len(p) > 0 && len(p)%block == 0 && off%block == 0
}
