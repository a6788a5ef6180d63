package pmemlog

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/gravenio/graven/pmemlog/format"
)

// Inspection is the result of reading a pool's superblocks and directory. It only reads: it
// repairs nothing and makes nothing persistent. Whatever the bytes say, it doesn't panic,
// and its memory doesn't grow with the pool. The medium must not change during an
// inspection. Its methods may be called from several goroutines.
type Inspection struct {
	Identity Identity
	Known    bool      // at least one superblock is valid; if not, only Findings and Refused are set
	Entries  int       // of the directory
	Removed  int       // replicas that the directory remembers as removed
	Space    Space     // free space in the pool
	Regions  []Region  // regions in the directory, ordered by offset; MaxReplicas at most
	Findings []Finding // about superblocks and directory
	Refused  error     // the error with which Open would refuse the pool, or nil

	m       inspected
	super   superblock
	dir     directory // the valid entries; unusable ones count as unused
	dropped int       // entries without a usable copy
	removed map[format.ID]bool
}

// Region is a replica's place in a pool, as the directory describes it.
type Region struct {
	Index    int // of the directory entry; -1 if no entry names the region
	Cluster  format.ID
	Log      format.ID
	Replica  format.ID
	Capacity uint64 // of the ring, in bytes
	Offset   int64  // in bytes from the start of the pool
	Bytes    int64  // size of the region
}

func (r *Region) end() int64 { return r.Offset + r.Bytes }

// entry returns the directory entry that names the region.
func (r *Region) entry() entry {
	return entry{
		used: true, cluster: r.Cluster, log: r.Log, replica: r.Replica,
		offset: r.Offset, length: r.Bytes, capacity: r.Capacity,
	}
}

// Inspect reads a pool's superblocks and directory. It reports damage in the findings. Its
// error is ErrNoPool or ErrVersion if there is nothing to inspect, or that of ctx.
func Inspect(ctx context.Context, m Readable) (*Inspection, error) {
	i := &Inspection{m: asInspected(m), removed: map[format.ID]bool{}}
	err := i.superblocks(interruptible{m, ctx})
	if err == nil && i.Known {
		i.directory(interruptible{m, ctx})
	}
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	if err != nil {
		return nil, err
	}
	return i, nil
}

// found adds a finding about the pool's own structures.
func (i *Inspection) found(s Severity, part string, offset int64, what, advice string) {
	i.Findings = append(i.Findings, Finding{Severity: s, Part: part, Offset: offset, What: what, Advice: advice})
}

// refuse records the first error with which Open would refuse the pool.
func (i *Inspection) refuse(err error) {
	if i.Refused == nil {
		i.Refused = err
	}
}

// superblockCopy is one copy of the superblock, as it was read.
type superblockCopy struct {
	raw   []byte
	super superblock
	err   error
}

func (i *Inspection) superblocks(m Readable) error {
	if err := tooSmall(m); err != nil {
		return err
	}
	var copies [superblocks]superblockCopy
	for c := range copies {
		copies[c].raw = make([]byte, min(superblockSize, m.Size()))
		if copies[c].err = m.ReadAt(copies[c].raw, int64(c)*superblockSize); copies[c].err == nil {
			copies[c].super, copies[c].err = decodeSuperblock(copies[c].raw)
		}
		if errors.Is(copies[c].err, ErrVersion) {
			return copies[c].err
		}
	}
	a, b := &copies[0], &copies[1]
	if a.err != nil && b.err != nil {
		err := noSuperblock([superblocks]error{a.err, b.err})
		if errors.Is(err, ErrNoPool) {
			return err
		}
		i.refuse(err)
		i.found(SeverityDamage, "superblock", 0, fmt.Sprintf("neither copy can be used (A: %v; B: %v)", a.err, b.err),
			"without them nothing in the pool can be found: remove the pool and have its replicas replaced elsewhere")
		return nil
	}
	i.take(&copies)
	i.compareSuperblocks(&copies)
	i.checkSuperblock(m)
	return nil
}

// tooSmall returns ErrNoPool for a file that is too small for a pool, unless it begins like
// one: then the pool has been truncated.
func tooSmall(m Readable) error {
	if m.Size() >= directoryOffset {
		return nil
	}
	head := make([]byte, min(8, m.Size()))
	if err := m.ReadAt(head, 0); err != nil {
		return err
	}
	if magic := (&superblock{}).encode()[:8]; !bytes.Equal(head, magic) {
		return fmt.Errorf("%w: %d bytes are too few for a pool, and they don't begin like one", ErrNoPool, m.Size())
	}
	return nil
}

// take uses the superblock that counts. At least one copy is valid.
func (i *Inspection) take(copies *[superblocks]superblockCopy) {
	at := 0
	if copies[0].err != nil || copies[1].err == nil && copies[1].super.generation > copies[0].super.generation {
		at = 1
	}
	i.super, i.Known = copies[at].super, true
	i.Identity, i.Entries = i.super.identity(), int(i.super.entries)
}

func (i *Inspection) compareSuperblocks(copies *[superblocks]superblockCopy) {
	a, b := &copies[0], &copies[1]
	for c := range copies {
		part, at := "superblock "+copyName(c), int64(c)*superblockSize
		switch s := &copies[c]; {
		case s.err != nil:
			i.found(SeverityHeals, part, at, s.err.Error(), adviceSuperblock)
		case s.super.generation < i.super.generation:
			i.found(SeverityHeals, part, at, fmt.Sprintf("it has generation %d, the other copy %d: a crash came between the two writes",
				s.super.generation, i.super.generation), adviceSuperblock)
		case !bytes.Equal(s.raw, s.super.encode()):
			i.found(SeverityNote, part, at, strayBytes, "")
		}
	}
	if a.err == nil && b.err == nil && a.super.generation == b.super.generation && a.super != b.super {
		i.found(SeverityDamage, "superblock", 0, fmt.Sprintf(copiesOfOneNo, a.super.generation), adviceRemovePool)
	}
}

// checkSuperblock compares the superblock with the medium.
func (i *Inspection) checkSuperblock(m Readable) {
	kind := i.super.kind
	if i.m.kind != nil {
		kind = i.m.kind()
	}
	err := i.super.validate(kind, m.Size())
	if err == nil {
		return
	}
	i.refuse(err)
	switch {
	case errors.Is(err, ErrWrongMedium):
		i.found(SeverityDamage, "superblock", 0, err.Error(), "move the pool back to the medium on which it was created")
	case i.super.size > uint64(m.Size()):
		i.found(SeverityDamage, "superblock", 0, fmt.Sprintf("the pool has %d bytes, the medium only %d: it has been truncated, and the rest is lost",
			i.super.size, m.Size()), adviceRemovePool)
	default:
		i.found(SeverityDamage, "superblock", 0, fmt.Sprintf("a directory of %d entries in a pool of %d bytes", i.super.entries, i.super.size), adviceRemovePool)
	}
}

// Readable is what an [Inspection] reads: any [Medium], or a [ReadOnly].
// Offsets and sizes are in bytes.
type Readable interface {
	// ReadAt fills p from off on, or fails; there are no short reads.
	ReadAt(p []byte, off int64) error
	// Size returns the size in bytes, which never changes.
	Size() int64
}

// inspected is a Readable with all that an inspection can use of a medium.
type inspected struct {
	Readable
	kind     func() Kind           // nil if the medium doesn't tell
	nextData func(off int64) int64 // the offset of the next data at or after off
}

// asInspected returns m as an inspection uses it. A medium that can't report its holes has none.
func asInspected(m Readable) inspected {
	in := inspected{Readable: m, nextData: func(off int64) int64 { return off }}
	if known, ok := m.(interface{ Kind() Kind }); ok {
		in.kind = known.Kind
	}
	if sparse, ok := m.(interface{ NextData(off int64) int64 }); ok {
		in.nextData = sparse.NextData
	}
	return in
}

// interruptible makes reads fail once ctx has ended, so that an inspection, which may take
// hours, ends soon after.
type interruptible struct {
	Readable
	ctx context.Context // of the one call that it is made for
}

func (r interruptible) ReadAt(p []byte, off int64) error {
	if r.ctx.Err() != nil {
		return context.Cause(r.ctx)
	}
	return r.Readable.ReadAt(p, off)
}
