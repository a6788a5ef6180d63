package volume

import (
	"context"
	"math/rand/v2"
	"sync/atomic"
	"testing"

	"github.com/gravenio/graven/volume/objects/gather"
)

// gathering is a store that counts its round trips. spoil may change a part that it has read.
type gathering struct {
	*memory
	trips atomic.Int64
	spoil func(i int, p *gather.Part)
}

func (s *gathering) Get(ctx context.Context, name string, off int64, p []byte) error {
	s.trips.Add(1)
	return s.memory.Get(ctx, name, off, p)
}

func (s *gathering) GathersAll() bool { return true }

func (s *gathering) Gather(ctx context.Context, parts []*gather.Part) {
	s.trips.Add(1)
	for i, p := range parts {
		p.Done = s.memory.Get(ctx, p.Name.String(), p.Off, p.P) == nil
		s.spoil(i, p)
	}
}

// A range that was written at random takes a few round trips, and not one for each block. What a
// gathered read leaves out or gets wrong is read again.
func TestScatteredBlocksAreGathered(t *testing.T) {
	t.Parallel()
	const blocks = 512
	store := &gathering{}
	d, m := newSpace(t, 64<<20, func(o *Options) { o.Store = store })
	store.memory = m
	v, want := d.open(), make([]byte, blocks*block)
	for i, place := range rand.New(rand.NewPCG(1, 2)).Perm(blocks) {
		d.write(v, byte(place%251+1), uint64(place*block), block)
		copy(want[place*block:], fill(byte(place%251+1), block))
		if i%(blocks/4) == blocks/4-1 { // ends a segment
			take(t, v, string(rune('a'+i/(blocks/4))))
		}
	}
	for _, tc := range []struct {
		what  string
		spoil func(i int, p *gather.Part)
		most  int64
	}{
		{"intact", func(int, *gather.Part) {}, 4},
		{"left out", func(i int, p *gather.Part) { p.Done = i%2 == 0 }, 2 * blocks},
		{"wrong blocks", func(_ int, p *gather.Part) {
			if p.Off > 0 {
				p.P[len(p.P)-1]++
			}
		}, 2 * blocks},
		{"wrong checksums", func(_ int, p *gather.Part) {
			if p.Off == 0 {
				clear(p.P)
			}
		}, 2 * blocks},
	} {
		if err := v.StoreSnapshots(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := v.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		store.spoil, v = tc.spoil, d.open()
		store.trips.Store(0)
		if d.want(v, block, want[block:]); store.trips.Load() == 0 || store.trips.Load() > tc.most {
			t.Errorf("%s: %d round trips", tc.what, store.trips.Load())
		}
	}
	if err := v.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
}
