package pmemlog_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/pmemlog"
	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/pmemlog/pmemtest"
	"github.com/gravenio/graven/test/disk"
)

// If something doesn't fit, the error says how much space there is, and what to do.
func TestFull(t *testing.T) {
	t.Parallel()
	_, p, r := newReplica(t, pmemtest.Options{})
	checkSays(t, "a ring that is larger than the pool", create(p, spec(2, 1<<40)), pmemlog.ErrNoSpace,
		"a ring of 1099511627776 bytes in a pool of 65536", "choose a smaller one, or another pool")
	checkSays(t, "a ring that is larger than what is free", create(p, spec(2, 40960)), pmemlog.ErrNoSpace,
		"a ring of 40960 bytes needs a stretch of 53248", "the longest that is free has 32768 of 49152", "delete a replica")
	w := openWriter(t, r, 1)
	for w.room(960) {
		w.append(960)
	}
	checkSays(t, "a full ring", w.write(960), pmemlog.ErrRange,
		"write of 1024 bytes at LSN 4096", "the trim LSN 0 leaves room for 0", "trim what is no longer needed")
	if f := p.Failure(); f != nil {
		t.Errorf("the pool has failed: %v", f)
	}

	m := pmemtest.New(4*poolSize, pmemtest.Options{})
	p = get[*pmemlog.Pool](t)(pmemlog.Format(m, formatOptions()))
	for i := range byte(8) {
		must(t, create(p, spec(i+1, pmemlog.MinCapacity)))
	}
	checkSays(t, "a full directory", create(p, spec(9, pmemlog.MinCapacity)), pmemlog.ErrNoSpace,
		"all 8 entries of the directory are taken", "delete a replica, or choose another pool")
	must(t, p.Delete(id(3)))
	must(t, create(p, spec(9, pmemlog.MinCapacity)))
}

func TestRecordTooLarge(t *testing.T) {
	t.Parallel()
	m := pmemtest.New(8<<20, pmemtest.Options{})
	p := get[*pmemlog.Pool](t)(pmemlog.Format(m, formatOptions()))
	w := openWriter(t, get[*pmemlog.Replica](t)(p.Create(spec(1, 4<<20))), 1)
	rec := make([]byte, 64+format.MaxPayload+64)
	format.EncodeHeader(rec, &format.Header{Kind: format.KindData, Length: format.MaxPayload + 64, Epoch: 1})
	checkSays(t, "a payload above the limit", w.s.Write(0, rec), pmemlog.ErrChain,
		"format: length out of range", "at most 1048576 bytes of payload", "write complete, smaller records")
	checkSays(t, "a claim of 4 GiB", w.s.Write(0, claiming(1<<32-1)), pmemlog.ErrChain, "at most 1048576 bytes of payload")
	_, half := (&writer{ring: make(format.Ring, ringSize), chain: format.Chain{Epoch: 1}}).encode(500)
	checkSays(t, "half a record", w.s.Write(0, half[:256]), pmemlog.ErrChain, "256 bytes are not a complete record", "write complete")
	checkSays(t, "more than the ring", w.s.Write(0, make([]byte, 5<<20)), pmemlog.ErrRange, "leaves room for 4194304")
	w.append(format.MaxPayload) // the largest payload fits
	w.flush()
}

// claiming returns a record header with the given length, and a valid checksum over its
// bytes.
func claiming(length uint32) []byte {
	rec := make([]byte, 128)
	format.EncodeHeader(rec, &format.Header{Kind: format.KindData, Length: 64, Epoch: 1})
	binary.LittleEndian.PutUint32(rec[16:], length)
	binary.LittleEndian.PutUint32(rec, crc32.Checksum(rec[4:], crc32.MakeTable(crc32.Castagnoli)))
	return rec
}

// fill uses up all free space of a disk.
func fill(t *testing.T, folder string) (free func()) {
	t.Helper()
	path := filepath.Join(folder, "filler")
	f := get[*os.File](t)(os.Create(path))
	defer f.Close()
	for {
		if _, err := f.Write(make([]byte, 4096)); err != nil {
			if !errors.Is(err, unix.ENOSPC) {
				t.Fatal(err)
			}
			return func() { must(t, os.Remove(path)) }
		}
	}
}

func TestDiskFullAtCreation(t *testing.T) {
	t.Parallel()
	folder := disk.Tmpfs(t, 128<<10) // less than the directory needs
	path := filepath.Join(folder, "pool")
	err := createFile(path, fileOptions(1<<20))
	checkSays(t, "create", err, pmemlog.ErrNoSpace, "no space left on device", "free space on the file system")
	if left := get[[]os.DirEntry](t)(os.ReadDir(folder)); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}

// A sparse pool may be larger than its disk. A replica that doesn't fit is refused; the
// others are not affected, and the disk has as much free space as before.
func TestDiskFullAtAReplica(t *testing.T) {
	t.Parallel()
	for name, make := range map[string]func(string, pmemlog.FormatOptions) (*pmemlog.Pool, error){
		"file": pmemlog.CreateFilePool,
		"pmem": func(path string, o pmemlog.FormatOptions) (*pmemlog.Pool, error) {
			return pmemlog.CreatePMemPool(path, o, pmemlog.DurabilityFlush)
		},
	} {
		for on, folder := range map[string]string{"tmpfs": disk.Tmpfs(t, 1<<20), "ext4": disk.Ext4(t, 4<<20)} {
			path := filepath.Join(folder, "pool")
			p := get[*pmemlog.Pool](t)(make(path, fileOptions(16<<20)))
			w := openWriter(t, get[*pmemlog.Replica](t)(p.Create(spec(1, 64<<10))), 1)
			before := blocks(t, path)
			checkSays(t, name+" on "+on, create(p, spec(2, 8<<20)), pmemlog.ErrNoSpace, "no space left on device", "free space on the file system")
			if after := blocks(t, path); after > before+8<<10 { // the file's list of extents may have grown
				t.Errorf("%s on %s: the pool takes %d bytes of the disk, %d before the replica that did not fit", name, on, after, before)
			}
			must(t, p.Failure())
			must(t, create(p, spec(3, 64<<10)))
			w.appendNow(100)
			must(t, p.Close())
		}
	}
}

// Room counts what the pool's file has allocated and what is free on the disk, also when
// others use up the disk.
func TestRoom(t *testing.T) {
	t.Parallel()
	room := func(path string) int64 {
		t.Helper()
		n, limited, err := pmemlog.Room(path)
		if err != nil || !limited {
			t.Fatalf("%s: limited %v, %v", path, limited, err)
		}
		return n
	}
	folder := disk.Tmpfs(t, 1<<20)
	path := filepath.Join(folder, "pool")
	p := get[*pmemlog.Pool](t)(pmemlog.CreateFilePool(path, fileOptions(16<<20)))
	defer p.Close()
	for i := range byte(2) { // the space of the replicas was counted before
		if n := room(path); n != 1<<20 {
			t.Errorf("%d bytes, with %d replicas", n, i)
		}
		must(t, create(p, spec(i+1, 64<<10)))
	}
	free := fill(t, folder)
	if n := room(path); n != blocks(t, path) {
		t.Errorf("%d bytes on a full disk, %d of them are the pool's", n, blocks(t, path))
	}
	free()
	for what, path := range map[string]string{"a device": "/dev/null", "a file system without a limit": disk.Ramfs(t)} {
		if n, limited, err := pmemlog.Room(path); limited || err != nil {
			t.Errorf("%s: %d bytes, limited %v, %v", what, n, limited, err)
		}
	}
}

// A probe fails if the medium fails, and changes nothing.
func TestProbe(t *testing.T) {
	t.Parallel()
	m, p, r := newReplica(t, pmemtest.Options{})
	openWriter(t, r, 1).appendNow(100)
	before := m.Clone().CrashClean()
	must(t, p.Probe())
	after := m.Clone().CrashClean()
	a, b := make([]byte, m.Size()), make([]byte, m.Size())
	must(t, errors.Join(before.ReadAt(a, 0), after.ReadAt(b, 0)))
	if !bytes.Equal(a, b) {
		t.Error("it changes the pool")
	}
	_, p, _ = newReplica(t, pmemtest.Options{})
	_ = p.Close()
	if err := p.Probe(); !errors.Is(err, pmemlog.ErrClosed) {
		t.Errorf("of a closed pool: %v", err)
	}
	folder := disk.Ext4(t, 16<<20)
	p = get[*pmemlog.Pool](t)(pmemlog.CreateFilePool(filepath.Join(folder, "pool"), fileOptions(4<<20)))
	defer p.Close()
	disk.ShutDown(t, folder)
	if err := p.Probe(); !errors.Is(err, pmemlog.ErrPoisoned) || p.Failure() == nil {
		t.Errorf("on a file system that has shut down: %v", err)
	}
}

// Writes to an existing region need no new space on the disk, unless holes have been made
// in the file. If such a write fails, the pool is poisoned, and the next open tells what is
// left of the log.
func TestDiskFullAtAWrite(t *testing.T) {
	t.Parallel()
	folder := disk.Tmpfs(t, 1<<20)
	path := filepath.Join(folder, "pool")
	p := get[*pmemlog.Pool](t)(pmemlog.CreateFilePool(path, fileOptions(16<<20)))
	r := get[*pmemlog.Replica](t)(p.Create(spec(1, 64<<10)))
	w := openWriter(t, r, 1)
	w.append(100)
	durable := w.flush()
	must(t, r.PersistHint())
	region := p.Replicas()[0].Offset
	punch(t, path, region+format.RingOffset+8192, 32<<10)
	free := fill(t, folder)
	err := error(nil)
	for err == nil && w.room(4000) {
		err = w.write(4000)
	}
	checkSays(t, "write", err, pmemlog.ErrPoisoned, "write", "no space left on device", "free space on the file system", "then open the pool again")
	if strings.Contains(err.Error(), "check the medium") {
		t.Errorf("a full file system is no damage: %v", err)
	}
	checkSays(t, "create after it", create(p, spec(2, 4096)), pmemlog.ErrPoisoned)
	must(t, p.Close())
	free()
	p = get[*pmemlog.Pool](t)(pmemlog.OpenFilePool(path))
	defer p.Close()
	rep := get[format.Report](t)(get[*pmemlog.Replica](t)(p.Replica(id(1))).Attach(false).Fence(term(2)))
	if rep.Tail < durable || rep.Suspect() {
		t.Errorf("report %+v, want at least what was acknowledged, %d", rep, durable)
	}
}

// TestFormatOnAFullDisk uses a simulated full disk.
func TestFormatOnAFullDisk(t *testing.T) {
	t.Parallel()
	for _, errno := range []unix.Errno{unix.ENOSPC, unix.EDQUOT, unix.EIO} {
		m := pmemtest.New(poolSize, pmemtest.Options{})
		m.FailNextWrite(&os.PathError{Op: "write", Path: "pool", Err: errno})
		want := pmemlog.ErrNoSpace
		if errno == unix.EIO {
			want = pmemlog.ErrUnwritable
		}
		_, err := pmemlog.Format(m, formatOptions())
		checkSays(t, errno.Error(), err, want, errno.Error())
	}
}

// A pool that has failed on a full disk stays failed. Probe returns nil only when writes
// and syncs succeed again.
func TestProbeFindsRoom(t *testing.T) {
	t.Parallel()
	m := &refusing{Medium: pmemtest.New(poolSize, pmemtest.Options{})}
	p := get[*pmemlog.Pool](t)(pmemlog.Format(m, formatOptions()))
	r := get[*pmemlog.Replica](t)(p.Create(spec(1, ringSize)))
	m.writes = unix.ENOSPC
	if _, err := r.Attach(false).Fence(term(1)); !errors.Is(err, pmemlog.ErrPoisoned) || !pmemlog.Full(p.Failure()) {
		t.Fatalf("a fence without room: %v", err)
	}
	if err := p.Probe(); !pmemlog.Full(err) {
		t.Errorf("writes are refused: %v", err)
	}
	m.writes, m.syncs = nil, unix.EDQUOT
	if err := p.Probe(); !pmemlog.Full(err) {
		t.Errorf("syncs are refused: %v", err)
	}
	m.syncs = nil
	must(t, p.Probe())
	if _, err := r.Attach(false).Fence(term(1)); !errors.Is(err, pmemlog.ErrPoisoned) {
		t.Errorf("a fence of the pool that has failed: %v", err)
	}
}
