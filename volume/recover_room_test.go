package volume

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/volume/objects"
)

const lostSegments, lostSegment = 12, 256 << 10

// withLostLog returns a disk whose segments, of several writers, are in no checkpoint. The first ones have
// version 1.
func withLostLog(t *testing.T) (*disk, *limited) {
	t.Helper()
	d, store := newTrueDisk(t, 64<<20, 100)
	first := d.edit
	d.edit = func(o *Options) {
		first(o)
		o.SegmentBlocks = lostSegment / block
	}
	for i := range uint64(lostSegments / 2) {
		if i == 2 {
			segmentsToVersion1(t, store)
		}
		v := d.open()
		d.write(v, byte(i+1), 2*i*lostSegment, 2*lostSegment)
		if err := v.pack(t.Context()); err != nil {
			t.Fatal(err)
		}
		kill(v)
	}
	d.log = newRingLog(64 << 20)
	return d, &limited{memory: store}
}

func (d *disk) recoverIn(store objects.Store) error {
	o := d.options()
	o.Store = store
	ctx := within(d.t, time.Minute)
	r, err := FindRecovery(ctx, o, "")
	if err != nil {
		return err
	}
	return r.Apply(ctx)
}

// A recovery needs no room for a second copy of the disk, and a later recovery finds the same disk.
func TestRecoverWithLittleRoom(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		left   int
		silent bool // the store does not tell its free space
	}{
		"for no segment":              {left: 64 << 10},
		"for some segments":           {left: 2800 << 10},
		"in a bucket":                 {left: 1 << 20, silent: true},
		"in a bucket for all but one": {left: (lostSegments-1)*lostSegment + 200<<10, silent: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d, small := withLostLog(t)
				for round := range byte(2) {
					before, store := small.size(), objects.Store(small)
					small.most.Store(int64(before + c.left))
					if c.silent {
						store = struct{ objects.Store }{small}
					}
					if err := d.recoverIn(store); err != nil {
						t.Fatal(err)
					}
					if took := small.size() - before; took > c.left*2/3 {
						t.Errorf("the recovery has taken %d of %d free bytes", took, c.left)
					}
					v := d.open()
					synctest.Wait() // for the sweep
					for i := range uint64(lostSegments / 2) {
						d.want(v, 2*i*lostSegment, fill(byte(i+1), 2*lostSegment))
					}
					d.want(v, 32<<20, fill(round, block))
					d.write(v, round+1, 32<<20, block)
					if err := v.pack(t.Context()); err != nil {
						t.Fatal(err)
					}
					kill(v)
					d.log = newRingLog(64 << 20)
				}
			})
		})
	}
}

func TestRecoverWithoutRoom(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d, full := withLostLog(t)
		full.most.Store(int64(full.size()))
		if err := d.recoverIn(full); !errors.Is(err, ErrFull) {
			t.Errorf("%v, want ErrFull", err)
		}
	})
}
