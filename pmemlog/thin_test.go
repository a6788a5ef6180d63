package pmemlog_test

import (
	"bytes"
	"encoding/binary"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/pmemlog"
	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/pmemlog/pmemtest"
	"github.com/gravenio/graven/test/disk"
)

func newThinReplica(t *testing.T) (*pmemtest.Medium, *pmemlog.Pool, *pmemlog.Replica) {
	t.Helper()
	m := pmemtest.New(poolSize, pmemtest.Options{})
	p := get[*pmemlog.Pool](t)(pmemlog.Format(pmemtest.NewSparse(m, nil), formatOptions()))
	must(t, p.Thin())
	return m, p, get[*pmemlog.Replica](t)(p.Create(spec(1, ringSize)))
}

func TestShrinkKeepsTheSpaceOfAWriter(t *testing.T) {
	t.Parallel()
	_, p, r := newThinReplica(t)
	old := openWriter(t, r, 1)
	w := openWriter(t, r, 2)
	old.s.Close()
	before := p.Usage()
	must(t, r.Shrink())
	if after := p.Usage(); after != before || after.Spare != 0 {
		t.Errorf("usage is %+v, and was %+v", after, before)
	}
	for w.room(960) {
		w.appendNow(960)
	}
}

func TestShrinkKeepsWhatADamagedRingHolds(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		acknowledged bool
		hurt         func(m *pmemtest.Medium)
		keeps        int
	}{
		"records after a torn one": {false, func(m *pmemtest.Medium) { m.FlipBit(ringStart+100, 1) }, 2048},
		"the last record, lost":    {true, func(m *pmemtest.Medium) { m.FlipBit(ringStart+1024+100, 1) }, ringSize},
		"an unreadable place":      {false, func(m *pmemtest.Medium) { m.FailReads(ringStart+1024, ringStart+1088) }, ringSize},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m, _, r := newThinReplica(t)
			w := openWriter(t, r, 1)
			w.append(960)
			w.append(960)
			if c.acknowledged {
				w.flush()
			}
			w.s.Close()
			c.hurt(m)
			before := m.Image()[ringStart:][:c.keeps]
			must(t, r.Shrink())
			if !bytes.Equal(m.Image()[ringStart:][:c.keeps], before) {
				t.Errorf("the first %d bytes of the ring have changed", c.keeps)
			}
		})
	}
}

// If the newest header is damaged later, the other one must not name records that are holes.
func TestShrinkLeavesTheTrimLSNInBothSlots(t *testing.T) {
	t.Parallel()
	m, _, r := newThinReplica(t)
	w := openWriter(t, r, 1)
	w.appendNow(960)
	must(t, w.s.Trim(w.point()))
	w.s.Close()
	must(t, r.Shrink())
	for i := range 2 {
		slot := get[format.Slot](t)(format.DecodeSlot(m.Image()[ringStart-format.RingOffset+i*format.SlotSize:][:format.SlotSize]))
		if slot.Trim != w.point() {
			t.Errorf("slot %d has the trim point %+v, want %+v", i, slot.Trim, w.point())
		}
	}
}

// A crash after the entry of a deletion leaves the records in free space.
func TestThinCreationErasesEarlierRecords(t *testing.T) {
	t.Parallel()
	m, p, r := newThinReplica(t)
	openWriter(t, r, 1).appendNow(960)
	records := m.Image()[ringStart:][:ringSize]
	must(t, p.Delete(id(1)))
	must(t, m.WriteAt(records, ringStart))
	r = get[*pmemlog.Replica](t)(p.Create(spec(2, ringSize)))
	if rep := get[format.Report](t)(r.Attach(false).Fence(term(2))); rep.Tail != 0 {
		t.Errorf("the new replica has records up to LSN %d", rep.Tail)
	}
}

// A short append into unwritten space writes zeroes up to the records of the lap before.
func TestThinAppendWritesZeroesAhead(t *testing.T) {
	t.Parallel()
	m := pmemtest.New(poolSize, pmemtest.Options{})
	sparse := pmemtest.NewSparse(m, nil)
	p := get[*pmemlog.Pool](t)(pmemlog.Format(sparse, formatOptions()))
	must(t, p.Thin())
	const capacity = 4 * ringSize
	w := openWriter(t, get[*pmemlog.Replica](t)(p.Create(spec(1, capacity))), 1)
	if data := sparse.Data(ringStart, capacity); len(data) != 0 {
		t.Errorf("the open has written %v", data)
	}
	w.appendNow(100)
	if data := sparse.Data(ringStart, capacity); len(data) != 1 || data[0].Len != capacity {
		t.Errorf("the append has written %v", data)
	}
	if rep := get[format.Report](t)(w.s.Fence(w.term)); rep.Tail != w.chain.LSN {
		t.Errorf("the log ends at LSN %d, want %d", rep.Tail, w.chain.LSN)
	}
}

func TestThinPoolIsOfVersion2(t *testing.T) {
	t.Parallel()
	m, _, _ := newThinReplica(t)
	for _, at := range []int{8, superblockB + 8} {
		if v := binary.LittleEndian.Uint32(m.Image()[at:]); v != 2 {
			t.Errorf("the version at byte %d is %d: the pool is not marked as thin", at, v)
		}
	}
	_, err := pmemlog.Open(m.Clone())
	checkSays(t, "a medium without holes", err, pmemlog.ErrWrongMedium, "a thin pool needs a file with holes")
}

const thinRing = 8 << 20

// thinFile returns a thin pool in a file of the folder, with three replicas.
func thinFile(t *testing.T, folder string, size int64) (path string, p *pmemlog.Pool, rs [3]*pmemlog.Replica) {
	t.Helper()
	path = filepath.Join(folder, "pool")
	o := formatOptions()
	o.Size = size
	must(t, get[*pmemlog.Pool](t)(pmemlog.CreateFilePool(path, o)).Close())
	must(t, pmemlog.PrepareThin(path))
	p = get[*pmemlog.Pool](t)(pmemlog.OpenFilePool(path))
	t.Cleanup(func() { _ = p.Close() })
	must(t, p.Thin())
	for i := range rs {
		rs[i] = get[*pmemlog.Replica](t)(p.Create(spec(byte(i+1), thinRing)))
	}
	return path, p, rs
}

func checkTakes(t *testing.T, path string, p *pmemlog.Pool, rings int64) {
	t.Helper()
	var s unix.Stat_t
	must(t, unix.Stat(path, &s))
	for what, n := range map[string]int64{"the file takes": s.Blocks * 512, "the pool counts": p.Usage().Used} {
		if n < rings*thinRing || n > rings*thinRing+256<<10 {
			t.Errorf("%s %d bytes, want the space of %d rings", what, n, rings)
		}
	}
}

func TestThinFileKeepsItsLimit(t *testing.T) {
	t.Parallel()
	path, p, rs := thinFile(t, disk.Ext4(t, 600<<20), 20<<20)
	checkTakes(t, path, p, 0)
	w := openWriter(t, rs[0], 1)
	openWriter(t, rs[1], 1)
	checkTakes(t, path, p, 2)
	_, err := rs[2].Attach(false).Fence(term(1))
	checkSays(t, "a third open log", err, pmemlog.ErrNoSpace, "takes 8 MiB", "16 of the pool's 20 MiB are in use", "close another log")
	if i := rs[2].Info(); i.Failure != nil || i.Slot.Fenced.Epoch != 0 {
		t.Errorf("the refused fence has changed the replica: %+v", i)
	}

	for range 50 {
		w.append(100 << 10)
	}
	w.flush()
	must(t, w.s.Trim(w.point()))
	w.appendNow(5000)
	w.s.Close()
	if spare := p.Usage().Spare; spare < thinRing-64<<10 {
		t.Errorf("%d bytes of a closed log are spare", spare)
	}
	must(t, rs[0].Shrink())
	checkTakes(t, path, p, 1)
	openWriter(t, rs[2], 1)
	must(t, p.Delete(id(2)))
	must(t, p.Close())

	p = get[*pmemlog.Pool](t)(pmemlog.OpenFilePool(path))
	defer p.Close()
	checkTakes(t, path, p, 1)
	if again := openWriter(t, get[*pmemlog.Replica](t)(p.Replica(id(1))), 2); again.chain.LSN != w.chain.LSN {
		t.Errorf("the log ends at LSN %d, want %d", again.chain.LSN, w.chain.LSN)
	}
	must(t, p.Grow(30<<20))
	if self := p.Identity(); self.Size != 30<<20 || self.ThinSize != 2<<40 {
		t.Errorf("after it has grown, the pool is %+v", self)
	}
}

// On a full file system an open log takes appends for more than a lap, and another one can't
// be opened until there is room.
func TestThinFileOnAFullFileSystem(t *testing.T) {
	t.Parallel()
	folder := disk.Ext4(t, 600<<20)
	_, p, rs := thinFile(t, folder, 1<<30)
	w := openWriter(t, rs[0], 1)
	filler := get[*os.File](t)(os.Create(filepath.Join(folder, "filler")))
	defer filler.Close()
	if err := unix.Fallocate(int(filler.Fd()), 0, 0, 600<<20); !pmemlog.Full(err) {
		t.Fatalf("the file system is not full: %v", err)
	}
	_, err := rs[1].Attach(false).Fence(term(1))
	checkSays(t, "an open", err, pmemlog.ErrNoSpace, "takes 8 MiB of the pool's file system", "free space there")
	for range 50 {
		w.appendNow(200 << 10)
		must(t, w.s.Trim(w.point()))
	}
	must(t, filler.Truncate(0))
	openWriter(t, rs[1], 1).appendNow(100)
	must(t, p.Failure())
}

func TestPrepareThinLeavesAFileWithoutHoles(t *testing.T) {
	t.Parallel()
	path := filepath.Join(disk.Ramfs(t), "pool")
	o := formatOptions()
	o.Size = poolSize
	must(t, get[*pmemlog.Pool](t)(pmemlog.CreateFilePool(path, o)).Close())
	checkSays(t, "ramfs", pmemlog.PrepareThin(path), pmemlog.ErrWrongMedium, "ext4 or XFS")
	if size := get[os.FileInfo](t)(os.Stat(path)).Size(); size != poolSize {
		t.Errorf("the file has %d bytes now", size)
	}
}

// On a real file system, fdatasync persists a hole, and an append into unwritten space.
func TestThinFileAfterAPowerCut(t *testing.T) {
	t.Parallel()
	medium := filepath.Join(t.TempDir(), "disk")
	folder := disk.Ext4On(t, disk.Loop(t, medium, 48<<20))
	_, p, rs := thinFile(t, folder, 20<<20)
	kept := openWriter(t, rs[0], 1)
	kept.appendNow(300 << 10)
	openWriter(t, rs[1], 1).appendNow(960)
	must(t, p.Delete(id(2)))
	must(t, create(p, spec(9, thinRing)))
	disk.ShutDown(t, folder)

	p = get[*pmemlog.Pool](t)(pmemlog.OpenFilePool(filepath.Join(disk.Ext4AfterPowerCut(t, medium), "pool")))
	defer p.Close()
	for b, tail := range map[byte]uint64{1: kept.chain.LSN, 9: 0} {
		r := get[*pmemlog.Replica](t)(p.Replica(id(b)))
		if rep := get[format.Report](t)(r.Attach(false).Fence(term(2))); rep.Tail != tail || rep.Suspect() {
			t.Errorf("replica %d reports %+v, want the tail %d", b, rep, tail)
		}
	}
}
