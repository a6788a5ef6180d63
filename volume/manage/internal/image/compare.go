package image

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"sync/atomic"

	"github.com/gravenio/graven/volume/manage/internal/rbddiff"
)

// ErrDiffers means that a snapshot is not what a diff says.
var ErrDiffers = errors.New("the snapshot has other data")

// CompareDiff returns ErrDiffers unless a snapshot is the result of applying a diff to its base snapshot, or to an empty disk.
// newerBase is nil unless the base was imported after s, so that s does not know its changes since.
func CompareDiff(ctx context.Context, s, newerBase Snapshot, from *rbddiff.Reader, compared *atomic.Uint64) error {
	h, at := from.Header(), uint64(0)
	if roundUp(h.Size) != s.Size() {
		return ErrDiffers
	}
	wantBase := func(off, end uint64) error {
		if newerBase != nil {
			return wantEqual(ctx, s, newerBase, off, end)
		}
		return wantUnchanged(ctx, s, h.From, off, end)
	}
	err := eachChange(from, func(p rbddiff.Part, data []byte) error {
		if err := wantBase(at, p.Off); err != nil {
			return err
		}
		at = p.Off + p.Len
		compared.Add(uint64(len(data)))
		if p.Zero {
			return wantUnchanged(ctx, s, "", p.Off, at)
		}
		now := make([]byte, len(data))
		if err := s.Read(ctx, now, p.Off); err != nil {
			return err
		}
		if string(now) != string(data) {
			return ErrDiffers
		}
		return nil
	})
	if err != nil {
		return err
	}
	return wantBase(at, s.Size())
}

// wantUnchanged returns ErrDiffers if a range has changed since an older snapshot, or has data if that is "".
func wantUnchanged(ctx context.Context, s Snapshot, older string, off, end uint64) error {
	for off < end {
		all, err := stretches(func(f func(uint64, bool) bool) error {
			if older == "" {
				return s.Allocation(ctx, off, end-off, func(n uint64, hole bool) bool { return f(n, !hole) })
			}
			return s.Changes(ctx, older, off, end-off, f)
		})
		if err != nil {
			return err
		}
		for _, a := range all {
			if a.is {
				return ErrDiffers
			}
			off += a.n
		}
	}
	return nil
}

// wantEqual returns ErrDiffers unless a range has the same bytes in a snapshot and its base, which
// may be smaller.
func wantEqual(ctx context.Context, s, base Snapshot, off, end uint64) error {
	for shared := min(end, base.Size()); off < shared; {
		all, err := stretches(func(f func(uint64, bool) bool) error { return base.Allocation(ctx, off, shared-off, f) })
		for i := 0; err == nil && i < len(all); off, i = off+all[i].n, i+1 {
			if all[i].is {
				err = wantUnchanged(ctx, s, "", off, off+all[i].n)
			} else {
				err = wantSameBytes(ctx, s, base, off, off+all[i].n)
			}
		}
		if err != nil {
			return err
		}
	}
	return wantUnchanged(ctx, s, "", off, end)
}

func wantSameBytes(ctx context.Context, a, b Snapshot, off, end uint64) error {
	for ; off < end; off += chunk {
		p, q := make([]byte, min(chunk, end-off)), make([]byte, min(chunk, end-off))
		if err := cmp.Or(a.Read(ctx, p, off), b.Read(ctx, q, off)); err != nil {
			return err
		}
		if !bytes.Equal(p, q) {
			return ErrDiffers
		}
	}
	return nil
}
