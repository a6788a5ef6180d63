package volume

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/test/testseed"
	"github.com/gravenio/graven/volume/format"
)

// recoverDisk recovers a disk that can't be opened.
func (d *disk) recoverDisk(recorded string) *Recovery {
	d.t.Helper()
	r, err := FindRecovery(context.Background(), d.options(), recorded)
	if err != nil {
		d.t.Fatal(err)
	}
	if err := r.Apply(context.Background()); err != nil {
		d.t.Fatal(err)
	}
	return r
}

// After the log is lost, the disk is what it was at one moment, and nothing that the store has is missing. The same if a segment is damaged.
func TestRecover(t *testing.T) {
	skipShort(t)
	seed := testseed.New(t)
	for round := range uint64(60) {
		rng := rand.New(rand.NewPCG(seed, round))
		const blocks = 256
		d, store := newTrueDisk(t, blocks*block, 4)
		first := d.edit
		d.edit = func(o *Options) {
			first(o)
			o.SegmentBlocks, o.Store = 24, store
		}
		v := d.open()
		now, past := make([]byte, blocks), [][]byte{make([]byte, blocks)}
		for range 30 + rng.IntN(300) {
			at := rng.Uint64N(blocks)
			now[at] = byte(rng.IntN(200))
			d.write(v, now[at], at*block, block)
			past = append(past, bytes.Clone(now))
			if rng.IntN(60) == 0 {
				kill(v)
				v = d.open()
			}
		}
		if err := v.pack(context.Background()); err != nil {
			t.Fatal(err)
		}
		stored := len(past) - 1 // writes that the store has
		for range rng.IntN(20) {
			at := rng.Uint64N(blocks)
			now[at]++
			d.write(v, now[at], at*block, block)
			past = append(past, bytes.Clone(now))
		}
		recorded := v.Stats().Checkpoint
		kill(v)
		damage := rng.IntN(2) == 0
		if damage {
			stored = 0
			for name := range store.names() {
				if n, _ := format.ParseName(name); n.Kind == format.KindSegment && n.Number.Number == v.state.layout.Head().LastSegment {
					b, _ := store.get(name)
					_ = store.Put(context.Background(), name, b[:len(b)-5])
				}
			}
		} else {
			d.log = newRingLog(64 << 20)
		}
		v, err := d.tryOpen()
		if err == nil { // a checkpoint has the segment
			kill(v)
			continue
		}
		if !errors.Is(err, ErrLogBehind) && !errors.Is(err, ErrDamaged) {
			t.Fatalf("round %d: %v", round, err)
		}
		r := d.recoverDisk(recorded)
		if (r.Damaged != nil) != damage || r.Missing > 0 || r.Log {
			t.Errorf("round %d: %+v", round, r)
		}
		for range 2 {
			v = d.open()
			got := make([]byte, blocks*block)
			if err := v.Read(context.Background(), got, 0); err != nil {
				t.Fatal(err)
			}
			is := make([]byte, blocks)
			for i := range is {
				is[i] = got[i*block]
			}
			if !slices.ContainsFunc(past[stored:], func(was []byte) bool { return bytes.Equal(was, is) }) {
				t.Fatalf("round %d: the disk has never been so since write %d; %+v", round, stored, r)
			}
			d.write(v, is[3], 3*block, block)
			kill(v)
		}
	}
}

// Snapshots are still there after the log is lost, and new ones come after them.
func TestRecoverSnapshots(t *testing.T) {
	t.Parallel()
	d, _ := newTrueDisk(t, 64<<20, 1)
	v := d.open()
	for i := range byte(3) {
		d.write(v, i+1, 0, 12<<20)
		take(t, v, string('a'+rune(i)))
	}
	openSnapshot(t, v, "c").Close()
	kill(v)
	d.log = newRingLog(64 << 20)
	if r := d.recoverDisk(""); time.Since(r.Since) > time.Minute {
		t.Errorf("%+v", r)
	}
	v = d.open()
	defer kill(v)
	take(t, v, "d")
	d.want(v, 0, fill(3, 12<<20))
	for i, name := range []string{"a", "b", "c"} {
		wantPast(t, v, name, 0, fill(byte(i+1), 12<<20))
	}
	s := openSnapshot(t, v, "d")
	defer s.Close()
	if older := strings.Join(s.Older(), " "); older != "a b c" || names(v) != "a b c d" {
		t.Errorf("older are %s; all are %s", older, names(v))
	}
}
