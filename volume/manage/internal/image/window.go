package image

import (
	"context"
	"io"
	"sync/atomic"
)

// window is a part of a snapshot, as a snapshot of its own. It begins and ends with whole blocks.
type window struct {
	s         Snapshot
	off, size uint64
}

// Size implements Snapshot.
func (w window) Size() uint64 { return w.size }

// Read implements Snapshot.
func (w window) Read(ctx context.Context, p []byte, off uint64) error {
	return w.s.Read(ctx, p, w.off+off)
}

// Allocation implements Snapshot.
func (w window) Allocation(ctx context.Context, off, n uint64, f func(n uint64, hole bool) bool) error {
	return w.s.Allocation(ctx, w.off+off, n, f)
}

// Changes implements Snapshot.
func (w window) Changes(ctx context.Context, older string, off, n uint64, f func(n uint64, changed bool) bool) error {
	return w.s.Changes(ctx, older, w.off+off, n, f)
}

// EachPartFrom is [EachPart] for the parts from a block on.
func EachPartFrom(ctx context.Context, s Snapshot, older string, from uint64, f func(off, n uint64, zero bool) error) error {
	return EachPartIn(ctx, s, older, from, s.Size(), f)
}

// EachPartIn is [EachPart] for the parts between two blocks.
func EachPartIn(
	ctx context.Context, s Snapshot, older string, from, to uint64, f func(off, n uint64, zero bool) error,
) error {
	return EachPart(ctx, window{s, from, to - from}, older, func(off, n uint64, zero bool) error {
		return f(from+off, n, zero)
	})
}

// ExportRange writes n bytes of a snapshot, which may begin and end anywhere within the disk.
func ExportRange(ctx context.Context, s Snapshot, off, n uint64, out io.Writer) error {
	begin := off / BlockSize * BlockSize
	w := window{s, begin, roundUp(off+n) - begin}
	return copyParts(ctx, w, "", NewRawWriter(&trimmed{out, off - begin, n}, w.size), new(atomic.Uint64))
}

// trimmed drops the first bytes that are written, and all after the next bytes.
type trimmed struct {
	out        io.Writer
	skip, left uint64
}

func (t *trimmed) Write(p []byte) (int, error) {
	skipped := min(t.skip, uint64(len(p)))
	kept := min(t.left, uint64(len(p))-skipped)
	t.skip, t.left = t.skip-skipped, t.left-kept
	if _, err := t.out.Write(p[skipped : skipped+kept]); err != nil {
		return 0, err
	}
	return len(p), nil
}
