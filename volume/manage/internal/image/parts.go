package image

import (
	"context"
	"errors"
)

// Snapshot is a snapshot that can be read: from a volume that is open in this process, from a
// gateway, or from the store.
type Snapshot interface {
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

// EachPart calls f in ascending order for the parts of a snapshot that hold data, or, if older is not "", for
// the parts that may differ from that snapshot.
func EachPart(ctx context.Context, s Snapshot, older string, f func(off, n uint64, zero bool) error) (err error) {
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
