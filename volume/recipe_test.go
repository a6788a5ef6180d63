package volume

import (
	"bytes"
	"context"
	"io"
	"math/rand/v2"
	"sync/atomic"
	"testing"

	"github.com/gravenio/graven/test/testseed"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// logStore is a store that builds segments from the log.
type logStore struct {
	*memory
	t     *testing.T
	log   *ringLog
	built atomic.Int64 // blocks
	sent  atomic.Int64 // calls of SendAll that no recipe has followed yet
}

// deferringLog counts the calls of SendAll.
type deferringLog struct {
	Log
	calls *atomic.Int64
}

func (l deferringLog) SendAll() { l.calls.Add(1) }

var _ objects.ByRecipe = (*logStore)(nil)

func (s *logStore) PutByRecipe(ctx context.Context, name string, b, recipe []byte) error {
	if s.sent.Add(-1) < 0 {
		s.t.Errorf("deferred replicas were not sent the records of %s", name)
	}
	n, _ := format.ParseName(name)
	r, err := format.DecodeRecipe(recipe, n)
	if err != nil {
		s.t.Error(err)
		return err
	}
	got, err := io.ReadAll(r.Object(s.log.ReadAt))
	if err != nil || !bytes.Equal(got, b) {
		s.t.Errorf("%s can't be built from the log: %v", name, err)
	}
	s.built.Add(int64(r.Blocks))
	return s.Put(ctx, name, got)
}

// The log still has each block of a segment that is being stored, where the recipe says: also of requests that overlap, and next to zeroes.
func TestSegmentsByRecipe(t *testing.T) {
	skipShort(t)
	const size = 32 << 20
	d, m := newTrueDisk(t, size, 1)
	store := &logStore{memory: m, t: t, log: d.log}
	edit := d.edit
	d.edit = func(o *Options) { edit(o); o.Store, o.Log = store, deferringLog{o.Log, &store.sent} }
	v, seed := d.open(), testseed.New(t)
	random, want := rand.New(rand.NewPCG(seed, 0)), make([]byte, size)
	for written := 0; written < 4*size; {
		off := random.Uint64N(size/block) * block
		p := want[off:min(size, off+(1+random.Uint64N(64))*block)]
		if random.IntN(8) == 0 {
			clear(p)
			if err := v.Zero(context.Background(), off, uint64(len(p))); err != nil {
				t.Fatal(err)
			}
			continue
		}
		for i := 0; i < len(p); i += 512 {
			p[i] = byte(random.Uint32())
		}
		if err := v.Write(context.Background(), p, off); err != nil {
			t.Fatal(err)
		}
		written += len(p)
	}
	checkpoint(t, v)
	if store.built.Load() < 2*format.MaxBlocks {
		t.Errorf("only %d blocks are from the log", store.built.Load())
	}
	d.want(v, 0, want)
	kill(v)
}
