package volume

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/gravenio/graven/volume/format"
)

// run is a range of consecutive blocks that one request to the store reads.
type run struct {
	p     []byte
	place uint64
	ref   format.Ref // of the first block
}

func (c *run) end() uint64 { return c.place + uint64(len(c.p)/block) }

// addRun adds a run, or fills it if it is a hole.
func addRun(runs []run, c run) []run {
	if c.ref == format.Hole {
		clear(c.p)
		return runs
	}
	return append(runs, c)
}

// joinRuns moves unread runs to new places in p, in the order of their references. It returns the
// requests that fill them. A segment is sorted by address, so its blocks of a scattered range lie
// side by side, and one request reads them.
func joinRuns(runs []run, p []byte) (joined []run) {
	sorted := make([]*run, len(runs))
	for i := range runs {
		sorted[i] = &runs[i]
	}
	slices.SortFunc(sorted, func(a, b *run) int { return cmp.Compare(a.ref, b.ref) })
	for _, c := range sorted {
		c.p, p = p[:len(c.p)], p[len(c.p):]
		if i := len(joined) - 1; i >= 0 && joined[i].precedes(c.ref) {
			joined[i].p = joined[i].p[:len(joined[i].p)+len(c.p)]
		} else {
			joined = append(joined, *c)
		}
	}
	return joined
}

// precedes reports whether a block follows the run in the run's object.
func (c *run) precedes(ref format.Ref) bool {
	return format.Run([]format.Ref{c.ref.Plus(uint64(len(c.p)/block - 1)), ref}) == 2
}

// readPlain is readRuns, and decrypts the runs.
func (v *Volume) readPlain(r *request, runs []run) error {
	err := v.readRuns(r, runs)
	if err == nil {
		v.keys.openRuns(r, runs)
	}
	return err
}

// readRuns fills runs from the host's read cache or from the store.
func (v *Volume) readRuns(r *request, runs []run) error {
	if len(runs) == 0 {
		return nil
	}
	v.reclaim.noteStoreRead()
	v.reader.fitCaches(v.Size())
	for i := range runs {
		v.reader.meter.note(uint64(len(runs[i].p) / block))
	}
	if v.reader.host.serves(r) {
		return v.reader.host.read(r, runs, v.readFromStore)
	}
	return v.readFromStore(r, runs)
}

// readFromStore reads runs concurrently, because a randomly written disk has one run for each block.
func (v *Volume) readFromStore(r *request, runs []run) error {
	switch {
	case len(runs) == 0:
		return nil
	case r.oneTrip:
		if len(v.reader.gatherRuns(r, runs)) > 0 {
			return errWait
		}
		return nil
	case r.noWait && v.Batches():
		return errWait
	case len(runs) == 1:
		r.queue.last = true
		err := v.readRun(r, runs[0])
		r.queue.last = false
		return err
	case v.Batches():
		return v.readConcurrently(r, v.reader.gatherRuns(r, runs))
	}
	begun, others, err := v.fetchRuns(r, runs)
	switch {
	case err != nil:
		return err
	case r.noWait && len(others) > 0:
		return errWait
	case r.noWait && len(begun) > 0:
		return errBegun
	}
	if err := v.readConcurrently(r, v.reader.gatherRuns(r, others)); err != nil {
		return err
	}
	for _, c := range begun {
		if err := v.readRun(r, c); err != nil {
			return err
		}
	}
	return nil
}

// readRun reads one run. No run is a hole: see addRun.
func (v *Volume) readRun(r *request, c run) error {
	o, err := v.state.objectOf(r, c.ref)
	if err != nil {
		return err
	}
	return v.reader.readObject(r, c.p, o, c.ref)
}

// fetchRuns reads the runs that the store has cached. It returns the runs for which a disk has
// started I/O, and the remaining runs.
func (v *Volume) fetchRuns(r *request, runs []run) (begun, others []run, err error) {
	quick := *r
	quick.noWait = true
	for _, c := range runs {
		err := errWait
		if !r.window || len(c.p) < minStreamed { // a long run of a window may bypass the page cache
			err = v.readRun(&quick, c)
		}
		switch {
		case errors.Is(err, errBegun):
			begun = append(begun, c)
		case errors.Is(err, errWait):
			others = append(others, c)
		case err != nil:
			return nil, nil, err
		}
	}
	return begun, others, nil
}

func (v *Volume) readConcurrently(r *request, runs []run) error {
	if len(runs) == 0 {
		return nil
	}
	defer r.measure(stored, time.Now())
	g, ctx := errgroup.WithContext(r)
	g.SetLimit(gets)
	for _, c := range runs {
		own := *r // a request belongs to one goroutine
		own.Context = ctx
		g.Go(func() error { return v.readRun(&own, c) })
	}
	return g.Wait()
}
