package volume

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"maps"
	"os"
	"path/filepath"
	"testing"

	logformat "github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/volume/format"
)

// withVersion changes the version in an object's trailer.
func withVersion(object []byte, version uint32) []byte {
	trailer := object[len(object)-format.TrailerSize:]
	binary.LittleEndian.PutUint32(trailer[8:], version)
	sum := crc32.Checksum(trailer[:format.TrailerSize-4], crc32.MakeTable(crc32.Castagnoli))
	binary.LittleEndian.PutUint32(trailer[format.TrailerSize-4:], sum)
	return object
}

// asVersion1 returns a segment as it is stored in version 1: each block with its checksum, and no front.
func asVersion1(t *testing.T, segment []byte, name format.Name) (old []byte) {
	t.Helper()
	trailer, _, err := format.DecodeTail(segment, name)
	if err != nil {
		t.Fatal(err)
	}
	blocks := int(trailer.Blocks)
	rest := segment[format.FrontSize(trailer.Version, name.Kind, blocks):]
	for _, sum := range format.DecodeFront(segment, name.Kind, blocks).Sums {
		old, rest = binary.LittleEndian.AppendUint64(append(old, rest[:block]...), uint64(sum)), rest[block:]
	}
	return withVersion(append(old, rest...), format.Version1)
}

// segmentsToVersion1 converts the segments of a closed disk. It must have no checkpoint, which records their version.
func segmentsToVersion1(t *testing.T, store *memory) {
	t.Helper()
	for name := range store.names() {
		if n, _ := format.ParseName(name); n.Kind == format.KindSegment {
			b, _ := store.get(name)
			if err := store.Put(t.Context(), name, asVersion1(t, b, n)); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// forReleased runs a test on each disk that a release has left. want checks the content that the release wrote.
func forReleased(t *testing.T, test func(t *testing.T, d *disk, want func(*Volume))) {
	t.Helper()
	for _, name := range []string{"disk.v1", "disk.v2", "snapshots.v2"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b, err := os.ReadFile(filepath.Join("testdata", name+".tar.gz"))
			if err != nil {
				t.Fatal(err)
			}
			d := newDisk(t)
			unpack(t, d, b)
			test(t, d, func(v *Volume) {
				t.Helper()
				wantReleasedContent(d, v)
				if name == "snapshots.v2" {
					wantPast(t, v, "one", 3<<20, fill(0, 1<<16))
					wantPast(t, v, "two", 3<<20, fill(21, 1<<16))
				}
			})
		})
	}
}

// storedHead returns the newest head in the log.
func (d *disk) storedHead() *format.Head {
	d.t.Helper()
	head, _, err := (&Volume{log: d.log}).readLog()
	d.must(err)
	return head
}

// storedSizes returns the sizes of the disk's objects by their names.
func (d *disk) storedSizes() map[string]int64 {
	d.t.Helper()
	all := map[string]int64{}
	d.must(d.store.List(d.t.Context(), "", func(name string, size int64) error { all[name] = size; return nil }))
	return all
}

// crashingLog is the log of a gateway that dies at its first append, which the log may have taken.
type crashingLog struct {
	*ringLog
	takes bool
}

var errCrash = errors.New("the gateway has crashed")

func (l crashingLog) Submit(ctx context.Context, rec logformat.Record) (t Ticket, err error) {
	if l.takes {
		_, err = l.ringLog.Submit(ctx, rec)
	}
	return nil, errors.Join(errCrash, err)
}

// An upgrade is one head. A crash before or after it leaves the store as it was, and the next open has all data.
func TestUpgradeSurvivesCrashes(t *testing.T) {
	t.Parallel()
	forReleased(t, func(t *testing.T, d *disk, want func(*Volume)) {
		t.Helper()
		before := d.storedSizes()
		for _, takes := range []bool{false, true} {
			o := d.options()
			o.Log = crashingLog{d.log, takes}
			if _, err := Open(t.Context(), o); !errors.Is(err, errCrash) {
				t.Fatalf("the open has ended with %v, and has appended no head", err)
			}
			if got := d.storedHead().Version; (got == format.Version3) != takes {
				t.Errorf("the format is %d after a crash; the log has taken the head: %v", got, takes)
			}
			if now := d.storedSizes(); !maps.Equal(now, before) {
				t.Errorf("the store has %v, and had %v", now, before)
			}
		}
		head := d.storedHead()
		if term, ok := head.TermOf(head.LastSegment); ok && head.LastTerm != term {
			t.Errorf("the head gives its last segment the term %v, want %v", head.LastTerm, term)
		}
		o := d.options()
		o.Log = crashingLog{d.log, false} // the open of an upgraded volume appends nothing
		v, err := Open(t.Context(), o)
		d.must(err)
		kill(v)
		v = d.open()
		defer kill(v)
		want(v)
	})
}

// An upgraded volume takes snapshots and has clones, and its new checkpoints are short.
func TestUpgradedVolumeGoesOn(t *testing.T) {
	t.Parallel()
	forReleased(t, func(t *testing.T, d *disk, want func(*Volume)) {
		t.Helper()
		d.edit = func(o *Options) { o.Store, o.CheckpointSegments = d.store, 1 }
		v := d.open()
		id := take(t, v, "upgraded")
		kill(v)
		v = d.open()
		d.write(v, 77, 0, 6<<18)
		checkpoint(t, v)
		d.must(v.HoldSnapshot(t.Context(), id, format.ID{7}, true))
		c := d.cloneOf(v, format.ID{7}, id)
		clone := c.open()
		wantReleasedContent(c, clone)
		kill(clone)

		d.must(errors.Join(v.Rollback(t.Context(), id), v.Close(t.Context())))
		v = d.open()
		defer kill(v)
		want(v)
		name := format.Name{Volume: v.opts.ID, Kind: format.KindCheckpoint, Number: v.state.layout.Head().Checkpoint}
		stored, err := os.ReadFile(filepath.Join(d.dir, name.String()))
		d.must(err)
		trailer, _, _ := format.DecodeTail(stored, name) // a checkpoint has no directory
		if again := v.state.top().Encode(trailer); !bytes.Equal(stored, again) {
			t.Errorf("the checkpoint has %d bytes, and %d in today's encoding", len(stored), len(again))
		}
	})
}

// A recovery starts from a checkpoint of an earlier format, and leaves a volume of today's format.
func TestRecoveryUpgrades(t *testing.T) {
	t.Parallel()
	forReleased(t, func(t *testing.T, d *disk, _ func(*Volume)) {
		t.Helper()
		d.log, d.edit = newRingLog(len(d.log.ring)), func(o *Options) { o.CheckpointSegments = 1 }
		d.recoverDisk("")
		if got := d.storedHead().Version; got != format.Version3 {
			t.Errorf("the recovered volume has format %d", got)
		}
		for range 2 { // the second time from a checkpoint that follows the recovered one
			v := d.open()
			for i := range 6 {
				d.want(v, uint64(i)<<18+12288, fill(byte(i+1), 1<<18-12288))
			}
			d.write(v, 5, 2<<20, block)
			checkpoint(t, v)
			kill(v)
		}
	})
}
