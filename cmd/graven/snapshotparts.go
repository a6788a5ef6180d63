package main

import (
	"context"
	"errors"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
)

// past is a snapshot that can be read: one of a volume that is open in this process, or one that a gateway serves.
type past interface {
	Size() uint64
	Read(ctx context.Context, p []byte, off uint64) error
	Allocation(ctx context.Context, off, n uint64, f func(n uint64, hole bool) bool) error
	Changes(ctx context.Context, older string, off, n uint64, f func(n uint64, changed bool) bool) error
}

// stretch is a number of bytes that have the same state.
type stretch struct {
	n  uint64
	is bool
}

const (
	maxStretches = 4096     // that are kept
	lookAhead    = 64 << 20 // bytes after a change for which the holes are looked up
)

// stretches returns the states of a range, up to some thousands: it may end before the range does.
func stretches(ask func(f func(n uint64, is bool) bool) error) (all []stretch, err error) {
	err = ask(func(n uint64, is bool) bool {
		if last := len(all) - 1; last >= 0 && all[last].is == is {
			all[last].n += n
		} else {
			all = append(all, stretch{n, is})
		}
		return len(all) < maxStretches
	})
	if err == nil && len(all) == 0 {
		err = errors.New("the state of a part of the snapshot is unknown")
	}
	return all, err
}

// skip removes bytes from the beginning.
func skip(all []stretch, n uint64) []stretch {
	for len(all) > 0 && all[0].n <= n {
		n -= all[0].n
		all = all[1:]
	}
	if len(all) > 0 {
		all[0].n -= n
	}
	return all
}

// eachPart calls f in ascending order for the parts of a snapshot that hold data, or for those that may differ from an older snapshot, unless
// that is "".
func eachPart(ctx context.Context, s past, older string, f func(off, n uint64, zero bool) error) (err error) {
	size := s.Size()
	reach, changed := uint64(lookAhead), []stretch(nil)
	if older == "" {
		reach, changed = size, []stretch{{size, true}}
	}
	for off, holes, n := uint64(0), []stretch(nil), uint64(0); off < size; off, changed, holes = off+n, skip(changed, n), skip(holes, n) {
		if len(changed) == 0 {
			if changed, err = stretches(func(f func(uint64, bool) bool) error { return s.Changes(ctx, older, off, size-off, f) }); err != nil {
				return err
			}
		}
		if n = changed[0].n; !changed[0].is {
			continue
		}
		if len(holes) == 0 {
			if holes, err = stretches(func(f func(uint64, bool) bool) error { return s.Allocation(ctx, off, min(reach, size-off), f) }); err != nil {
				return err
			}
		}
		if n = min(n, holes[0].n); older == "" && holes[0].is {
			continue
		}
		if err := f(off, n, holes[0].is); err != nil {
			return err
		}
	}
	return nil
}

// partWriter takes the parts of a snapshot in ascending order.
type partWriter interface {
	Data(off uint64, p []byte) error
	Zero(off, n uint64) error
	End() error
}

const (
	readStep = 1 << 20 // bytes that are read at a time
	readMany = 32      // reads under way
)

// reading is a part that is being read, or a hole.
type reading struct {
	off, n uint64
	data   []byte     // nil for a hole
	done   chan error // capacity 1
}

// copyParts reads the parts of a snapshot concurrently, and writes them in their order. It counts the bytes of data.
func copyParts(ctx context.Context, s past, older string, to partWriter, copied *atomic.Uint64) error {
	g, ctx := errgroup.WithContext(ctx)
	queue := make(chan *reading, readMany)
	g.Go(func() error {
		defer close(queue)
		return eachPart(ctx, s, older, func(off, n uint64, zero bool) error {
			for n > 0 {
				r := &reading{off: off, n: n, done: make(chan error, 1)}
				if zero {
					r.done <- nil
				} else {
					r.n = min(n, readStep-off%readStep)
					r.data = make([]byte, r.n)
				}
				select {
				case queue <- r:
				case <-ctx.Done():
					return context.Cause(ctx)
				}
				if !zero {
					g.Go(func() error { r.done <- s.Read(ctx, r.data, r.off); return nil })
				}
				off, n = off+r.n, n-r.n
			}
			return nil
		})
	})
	g.Go(func() error {
		for r := range queue {
			if err := r.write(to, copied); err != nil {
				return err
			}
		}
		return nil
	})
	if err := g.Wait(); err != nil {
		return err
	}
	return to.End()
}

// write writes a part when it has been read.
func (r *reading) write(to partWriter, copied *atomic.Uint64) error {
	if err := <-r.done; err != nil {
		return err
	}
	if r.data == nil {
		return to.Zero(r.off, r.n)
	}
	copied.Add(r.n)
	return to.Data(r.off, r.data)
}
