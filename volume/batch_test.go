package volume

import (
	"bytes"
	"context"
	"slices"
	"testing"

	"github.com/gravenio/graven/volume/internal/fastread"
	"github.com/gravenio/graven/volume/objects/gather"
)

func TestReadBatch(t *testing.T) {
	t.Parallel()
	const size = 16 << 20
	store, counted := &gathering{spoil: func(int, *gather.Part) {}}, 0
	d, m := newSpace(t, size, func(o *Options) { o.Store, o.Observe = store, func(*Request) { counted++ } })
	store.memory = m
	v, want := d.open(), append(numbered(0, size/2), make([]byte, size/2)...)
	if err := v.Write(t.Context(), want[:size/2], 0); err != nil {
		t.Fatal(err)
	}
	if err := v.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	v = d.open()
	defer kill(v)
	d.want(v, 0, want) // fills the caches of map and checksums
	d.write(v, 7, 201*block, block)
	copy(want[201*block:], fill(7, block))
	// Stored, stored, partly in the log, a hole, within a block, beyond the end.
	offsets := []uint64{block, 900 * block, 200 * block, size - 2*block, 1, size}
	read := func(ctx context.Context) (done []uint64) {
		var reads []fastread.Read
		for _, off := range offsets {
			reads = append(reads, fastread.Read{Off: off, P: fill(0xee, 2*block)})
		}
		counted = 0
		store.trips.Store(0)
		v.TryReads(ctx, reads, fastread.Means{Trip: true})
		for _, c := range slices.DeleteFunc(reads, func(c fastread.Read) bool { return c.State != fastread.Done }) {
			if done = append(done, c.Off); !bytes.Equal(c.P, want[c.Off:][:len(c.P)]) {
				t.Errorf("wrong bytes at %d", c.Off)
			}
		}
		if store.trips.Load() > 1 || counted != len(done) {
			t.Errorf("%d round trips; %d of %d reads were counted", store.trips.Load(), counted, len(done))
		}
		return done
	}
	if done := read(t.Context()); !slices.Equal(done, offsets[:5]) {
		t.Errorf("done: %v", done)
	}
	d.log.noQuorum.Store(true)
	if done := read(v.canceled); done != nil {
		t.Errorf("done without a quorum: %v", done)
	}
	d.log.noQuorum.Store(false)
	store.spoil = func(_ int, p *gather.Part) { p.P[9]++ }
	if done := read(t.Context()); slices.Contains(done, offsets[0]) {
		t.Errorf("done with wrong blocks: %v", done)
	}
}
