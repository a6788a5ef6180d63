package copies

import (
	"errors"
	"sync/atomic"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/reserve"
	"github.com/gravenio/graven/volume/objects"
)

// resized returns the answers of an empty file system of a type, whose size in MiB can change.
func resized(magic int64, size *atomic.Uint64) func(*unix.Statfs_t) error {
	return func(s *unix.Statfs_t) error {
		*s = unix.Statfs_t{Type: magic, Bsize: 1 << 20, Blocks: size.Load(), Bavail: size.Load()}
		return nil
	}
}

// A ZFS dataset shrinks when others grow, and any file system may be grown while the agent runs.
func TestSizeFollowsTheFileSystem(t *testing.T) {
	t.Parallel()
	var size atomic.Uint64
	size.Store(100)
	if err := Examine(formatted(t, t.TempDir()), Options{Size: 200 << 20, statfs: resized(unix.EXT4_SUPER_MAGIC, &size)}); !errors.Is(err, ErrSize) {
		t.Errorf("ext4 that is too small: %v", err)
	}
	dataset := opened(t, formatted(t, t.TempDir()), Options{Size: 200 << 20, statfs: resized(zfsMagic, &size)})
	whole := opened(t, formatted(t, t.TempDir()), Options{statfs: resized(unix.EXT4_SUPER_MAGIC, &size)})
	for _, now := range []uint64{100, 500, 50} {
		size.Store(now)
		if s := dataset.Status(); s.Size != min(now, 200)<<20 || s.Free != s.Size {
			t.Errorf("a dataset of %d MiB: %+v", now, s)
		}
		if s := whole.Status(); s.Size != now<<20 || s.Free != s.Size {
			t.Errorf("a file system of %d MiB: %+v", now, s)
		}
	}
}

// Whatever gateways send, the last room of a disk is left to checkpoints.
func TestLastRoomIsForCheckpoints(t *testing.T) {
	t.Parallel()
	d := opened(t, formatted(t, t.TempDir()), Options{Size: 4 << 20})
	if err := d.Create(copyID, ownerID); err != nil {
		t.Fatal(err)
	}
	c := serve(t, d, Handler(d))
	var err error
	for number := uint64(1); err == nil; number++ {
		name, b := object(t, format.KindSegment, number, 20)
		err = c.Put(t.Context(), name, b)
	}
	if !errors.Is(err, objects.ErrFull) {
		t.Fatal(err)
	}
	put(t, c, format.KindPages, 1, 40)
}

// A file system with free bytes but without inodes is full. Its last inodes are for checkpoints.
func TestDiskWithoutInodesIsFull(t *testing.T) {
	t.Parallel()
	var all, left atomic.Uint64
	d := opened(t, formatted(t, t.TempDir()), Options{statfs: func(s *unix.Statfs_t) error {
		*s = unix.Statfs_t{Bsize: 1 << 20, Blocks: 1 << 20, Bavail: 1 << 20, Files: all.Load(), Ffree: left.Load()}
		return nil
	}})
	for _, c := range []struct {
		all, left           uint64
		segment, checkpoint bool
	}{
		{0, 0, true, true}, // btrfs does not count inodes
		{1 << 18, 1 << 17, true, true},
		{1 << 18, 100, false, true},
		{1 << 18, 0, false, false},
	} {
		all.Store(c.all)
		left.Store(c.left)
		if s := d.Status(); (s.Free == s.Size) != c.segment || s.FewInodes == c.segment || s.Err != nil {
			t.Errorf("%+v: the status is %+v", c, s)
		}
		for kind, fits := range map[format.Kind]bool{format.KindSegment: c.segment, format.KindCheckpoint: c.checkpoint} {
			release, err := d.reserve(kind, 1<<20, reserve.Guests)
			if err == nil {
				release()
			}
			if errors.Is(err, objects.ErrFull) == fits {
				t.Errorf("%+v: an object of kind %c: %v", c, kind, err)
			}
		}
	}
}

// The fill of a disk is used / (used + free), so both count the same kind of bytes.
func TestUsedAndFreeBytes(t *testing.T) {
	t.Parallel()
	for what, c := range map[string]struct{ limit, objects, taken, used, free uint64 }{ // MiB of a file system with 1000
		"its own":                  {objects: 300, taken: 310, used: 300, free: 690},
		"shared":                   {objects: 100, taken: 700, used: 100, free: 300},
		"compressed":               {objects: 1040, taken: 260, used: 260, free: 740},
		"limited":                  {limit: 400, objects: 300, taken: 310, used: 300, free: 100},
		"limited and compressed":   {limit: 400, objects: 300, taken: 75, used: 300, free: 100},
		"limited, and nearly full": {limit: 400, objects: 100, taken: 950, used: 100, free: 50},
	} {
		d := opened(t, formatted(t, t.TempDir()), Options{Size: c.limit << 20, statfs: func(s *unix.Statfs_t) error {
			*s = unix.Statfs_t{Bsize: 1 << 20, Blocks: 1000, Bfree: 1000 - c.taken, Bavail: 1000 - c.taken}
			return nil
		}})
		d.used = c.objects << 20
		if s := d.Status(); s.Used != c.used<<20 || s.Free != c.free<<20 {
			t.Errorf("%s: %d MiB are used and %d free, want %d and %d", what, s.Used>>20, s.Free>>20, c.used, c.free)
		}
	}
}

func TestBtrfsHoldsMoreThanItsSize(t *testing.T) {
	if testing.Short() {
		t.Skip("it compresses 300 MiB")
	}
	t.Parallel()
	d := opened(t, formatted(t, disk.Btrfs(t, 256<<20)), Options{})
	if err := d.Create(copyID, ownerID); err != nil {
		t.Fatal(err)
	}
	c := serve(t, d, Handler(d))
	for number := range uint64(38) {
		name := format.Name{Volume: volumeID(), Kind: format.KindSegment, Number: format.Number{Number: number + 1}}
		name.Term = format.Term{Epoch: 3, Nonce: 7}
		b := format.NewBuilder(format.Trailer{Name: name, Version: format.Version2}, nil)
		for i := range uint64(2048) {
			if _, err := b.Add(i, func(p []byte) error { p[0] = 1; return nil }); err != nil {
				t.Fatal(err)
			}
		}
		content, _ := b.Finish()
		if err := c.Put(t.Context(), name.String(), content); err != nil {
			t.Fatal(err)
		}
	}
	if s := d.Status(); s.Used > s.Free {
		t.Errorf("the disk seems more than half full: %+v", s)
	}
}
