package volume

import (
	"context"
	"errors"

	"github.com/gravenio/graven/volume/internal/fastread"
	"github.com/gravenio/graven/volume/objects/gather"
)

var _ fastread.Trier = (*Volume)(nil)

// TryReads is for this module's NBD server. It takes the steps of Read, but gives up where the means end. Only the
// reads that it does count as requests.
func (v *Volume) TryReads(ctx context.Context, reads []fastread.Read, m fastread.Means) {
	if !m.Trip {
		ctx = v.canceled // it must not wait for the log either
	}
	r := v.begin(ctx, OpRead, 0, 0)
	r.noWait = true

	var few [1]tried
	planned, runs, err := v.planAll(r, few[:0], reads)
	if err == nil && len(planned) > 0 {
		r.noWait, r.oneTrip = !m.Trip, m.Trip
		if m.Queue != nil && len(reads) == 1 {
			r.queue = v.queueFor(r, planned[0], m)
		}
		err = v.readRuns(r, runs)
	}

	state := fastread.Done
	switch {
	case errors.Is(err, errQueued):
		state = fastread.Queued
	case err != nil:
		planned = nil
	}
	for _, t := range planned {
		v.ahead.noteRead(r, t.off, uint64(len(t.p)), v.Size())
		if reads[t.index].State = state; state == fastread.Done {
			t.finish(r)
			_ = v.done(r, nil) // returns its argument
		}
	}
	if len(reads) == 1 && len(planned) == 0 && !m.Trip && v.Batches() {
		reads[0].State = fastread.Remote
	}
}

// tried is a read of TryReads whose blocks are located.
type tried struct {
	index  int // among the reads
	off    uint64
	p      []byte
	blocks []byte // that the read touches; p, unless that begins or ends within a block
}

// planAll fills the parts of the reads that are in memory. It appends the reads that it could locate to planned, and
// returns their other parts as runs.
func (v *Volume) planAll(r *request, planned []tried, reads []fastread.Read) (_ []tried, runs []run, _ error) {
	if err := v.admitRead(r); err != nil {
		return nil, nil, err
	}
	for i, c := range reads {
		if checkRange(v.Size(), c.Off, uint64(len(c.P))) != nil {
			continue
		}
		t := tried{index: i, off: c.Off, p: c.P, blocks: c.P}
		if len(c.P) > 0 && !isWholeBlocks(c.P, c.Off) {
			t.blocks = make([]byte, (int(c.Off%block)+len(c.P)+block-1)/block*block)
		}
		own, err := v.plan(r, nil, t.blocks, c.Off/block)
		if err != nil {
			continue
		}
		if planned = append(planned, t); runs == nil {
			runs = own
		} else {
			runs = append(runs, own...)
		}
	}
	return planned, runs, nil
}

// finish gives a read its bytes, and has the request describe that read.
func (t *tried) finish(r *request) {
	if len(t.blocks) != len(t.p) {
		copy(t.p, t.blocks[t.off%block:])
	}
	r.about.Off, r.about.Bytes = t.off, uint64(len(t.p))
}

// queueFor returns the queue of a read. Its end runs on a goroutine that must not wait, not even for the logger.
func (v *Volume) queueFor(r *request, t tried, m fastread.Means) queue {
	return queue{m.Queue, func(ok bool) {
		if ok {
			t.finish(r)
			if v.count(r, nil); r.about.Took >= v.opts.SlowAfter {
				go v.slow.note(v, &r.about)
			}
		}
		m.Then(ok)
	}}
}

func isWholeBlocks(p []byte, off uint64) bool {
	return len(p) > 0 && len(p)%block == 0 && off%block == 0
}

// ReadNow is a non-blocking Read: it succeeds if the blocks are in memory or in the store's cache.
// Otherwise it returns false, and p may have any content.
func (v *Volume) ReadNow(ctx context.Context, p []byte, off uint64) bool {
	return fastread.TryOne(ctx, v, p, off, fastread.Means{}) == fastread.Done
}

// Batches reports whether all stored blocks are on other hosts, which can send many at once.
func (v *Volume) Batches() bool {
	store, ok := v.reader.store.backend.(gather.Store)
	return ok && store.GathersAll()
}
