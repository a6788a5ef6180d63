package layout

import (
	"cmp"
	"maps"
	"slices"
	"sync"

	"github.com/gravenio/graven/volume/format"
)

// mergeAt is after how many extents since the last checkpoint the next one is made.
const mergeAt = 1 << 20

// Options are what a layout has to know of its volume.
type Options struct {
	Volume        format.ID
	Term          format.Term // of this writer
	Ring          uint64      // the log's capacity, in bytes
	FullSnapshots bool        // new snapshots keep a full checkpoint; see [Merge.wantsMapOnly]

	SegmentBlocks      int // the most in a segment
	CheckpointSegments int // after how many of them a checkpoint is made
}

// Layout is where the blocks of a disk are. Make it with [New].
type Layout struct {
	o Options

	queue    []Change        // appended and not known to be committed, in the order of LSNs
	index    extents[LogRef] // what is in the log
	unpacked []Change        // in the index, and not yet in a segment
	filling  *Segment        // takes what is unpacked
	cuts     []*Segment      // cut, and not yet in a head, in their order
	head     format.Head     // the newest committed one
	offered  uint64          // Upto of the last head that was begun

	lastTrim  uint64 // the LSN after the newest committed trim
	early     early  // see [Layout.TrimMerge]
	abandoned bool   // see [Layout.Abandon]

	layers      []*layer              // what is in segments behind the checkpoint, the oldest first; the last one takes new segments
	merging     bool                  // the first layer is being merged into the map
	spared      map[format.Ref]int64  // see Merge; only merges use it
	newSegments map[uint64]segmentRow // segments behind the checkpoint
	top         *format.Checkpoint    // the map; empty for a new disk
	sum         summary               // of it
	merged      *merged               // a stored checkpoint that no head names yet
	dropped     []Dropped             // see Dropped
	futile      bool                  // the newest checkpoint has freed nothing, and nothing has come since
	stalled     bool                  // the last conversion has made no progress, and no room has shown since
	tight       bool                  // see [Layout.SetTight]
	putOff      bool                  // see [Merge.PutOff]; of the newest checkpoint
	awaiting    map[string]int        // by the name of a snapshot: how many callers wait for its checkpoint

	lastCut  uint64                   // the newest segment that was cut
	sequence int                      // its Sequence
	records  []*format.SnapshotRecord // committed changes of snapshots that the checkpoint does not include, in the order of LSNs
	reading  map[format.ID]int        // by snapshot: how many readers it has
	holds    []hold                   // that the checkpoint does not have
	noting   []hold                   // those that the checkpoint gets which is being made

	unsharing unsharing // for the next checkpoint

	compress      *bool  // see [Layout.SetCompress]
	cold, cooling uint64 // the last segments that are cold, and that will be cold next; see [Layout.Cool]
}

// segmentRow is a segment behind the checkpoint.
type segmentRow struct {
	format.Term
	version uint32
	blocks  uint32
	size    int64 // of the object, in bytes
}

// merged is a checkpoint that has been stored.
type merged struct {
	name    format.Number
	top     *format.Checkpoint
	sum     summary
	dropped []Dropped
	goesOn  bool // the next one may free something, also if this one has not
	putOff  bool // see [Merge.PutOff]
	reverts bool
	stalled bool // see Layout.stalled
}

// Object is an object with blocks.
type Object struct {
	format.Name
	Version uint32
	Blocks  int
	Pages   int // see [format.Object]
}

// HasFront reports whether the object begins with the checksums of its blocks.
func (o *Object) HasFront() bool { return o.Version >= format.Version2 }

// IsCompressed reports whether the object's front says where its blocks are.
func (o *Object) IsCompressed() bool { return o.Version == format.CompressedVersion }

// LeastSize returns the size of the object without its directory.
func (o *Object) LeastSize() int64 { return format.LeastSize(o.Version, o.Kind, o.Blocks, o.Pages) }

// Offset returns where one of the object's blocks is, in bytes. For a compressed object, index counts pages.
func (o *Object) Offset(index int) int64 {
	return format.BlockOffset(o.Version, o.Kind, o.Blocks, index)
}

// Change is a change of the disk in the log.
type Change struct {
	Place, Blocks uint64
	At            LogRef
	End           uint64 // LSN after the record

	Snapshot *format.SnapshotChange // instead of a change of blocks; else nil
	Staged   *format.Staged         // where a stage has the blocks; nil if the record has them
}

// LogRef is the place of a block in the log.
type LogRef struct {
	LSN   uint64 // of the record
	Block uint32 // in its payload
	Zero  bool   // the record has no payload
	// Staged means that Block counts in the data that the payload names.
	Staged bool
}

// Plus implements location.
func (r LogRef) Plus(n uint64) LogRef {
	if !r.Zero {
		r.Block += uint32(n)
	}
	return r
}

// Empty implements location.
func (r LogRef) Empty() bool { return r.Zero }

// Directory says what a stored object holds.
type Directory struct {
	format.Trailer
	Extents []format.Extent
}

// New returns the layout of a disk of which a head and its checkpoint say what the store has. The segments are those behind the
// checkpoint, in their order, and the changes those in the log.
func New(o Options, head *format.Head, top *format.Checkpoint, segments []Directory, changes []Change) *Layout {
	l := &Layout{
		o: o, head: *head, top: top, layers: []*layer{{}}, newSegments: map[uint64]segmentRow{}, lastCut: head.LastSegment,
		filling: &Segment{First: head.Upto}, spared: map[format.Ref]int64{}, reading: map[format.ID]int{}, awaiting: map[string]int{},
	}
	l.cold, l.cooling = head.LastSegment, head.LastSegment
	l.addSegments(head.Records, segments)
	if head.Version == format.Version1 { // such a head does not name the term
		l.head.LastTerm = l.segmentName(l.head.LastSegment).Term
	}
	l.head.Version = format.Version3
	l.sum = summarize(top, &l.o, nil)
	for _, c := range changes {
		if c.At.LSN >= head.Upto {
			l.take(&c)
		}
	}
	return l
}

// Named returns a function that reports whether the newest head, or the checkpoint that it names, needs an object.
// It may be called later, without the lock, and then speaks of now.
func (l *Layout) Named() func(format.Name) bool {
	top, rows, checkpoint := l.top, maps.Clone(l.newSegments), l.head.Checkpoint
	isKept := keepsCheckpoint(top)
	merged := sync.OnceValue(func() map[format.Name]bool { // their numbers are no references
		all := map[format.Name]bool{}
		for i := range top.Objects {
			if top.Objects[i].Merged {
				all[objectOf(top, &top.Objects[i]).Name] = true
			}
		}
		return all
	})
	return func(n format.Name) bool {
		ref := format.SegmentRef(n.Number.Number, 0)
		switch n.Kind {
		case format.KindCheckpoint, format.KindCopy:
			return n.Number == checkpoint || isKept(n.Number)
		case format.KindMerged:
			return merged()[n]
		case format.KindStage: // only records name it
			return false
		case format.KindPages:
			ref = format.PageRef(n.Number.Number, 0)
		case format.KindSegment:
			if row, ok := rows[n.Number.Number]; ok {
				return row.Term == n.Term
			}
		}
		o, ok := Find(top, ref)
		return ok && o.Name == n
	}
}

// EmptyTop returns the map of a new disk.
func EmptyTop(size uint64) *format.Checkpoint {
	top := &format.Checkpoint{Size: size, Pages: make([]format.Ref, format.PagesOf(size))}
	top.CountRuns()
	return top
}

// Appended takes a change that has been appended to the log.
func (l *Layout) Appended(c Change) { l.queue = append(l.queue, c) }

// Committed puts the changes below a commit LSN into the index, in the order of LSNs. A later record may be known to be committed
// first, but must not be replaced by an earlier one. It reports whether there were any.
func (l *Layout) Committed(lsn uint64) bool {
	n := 0
	for ; n < len(l.queue) && l.queue[n].End <= lsn; n++ {
		l.take(&l.queue[n])
	}
	if n == 0 {
		return false
	}
	l.queue = l.queue[:copy(l.queue, l.queue[n:])]
	return true
}

// take takes the next committed change.
func (l *Layout) take(c *Change) {
	if c.Snapshot != nil {
		l.records = append(l.records, &format.SnapshotRecord{SnapshotChange: *c.Snapshot, End: c.End})
		l.futile = false
	} else {
		l.index.set(c.Place, c.Blocks, c.At)
	}
	if c.At.Zero {
		l.lastTrim = c.End
	}
	l.unpacked = append(l.unpacked, *c)
}

// Indexed is how many extents the index of the log has, or how many changes are in no segment, whichever is more.
func (l *Layout) Indexed() int { return max(l.index.len(), len(l.unpacked)) }

// Extents is how many extents the index of the log has.
func (l *Layout) Extents() int { return l.index.len() }

// Unmerged is how many extents the segments behind the checkpoint have.
func (l *Layout) Unmerged() (n int) {
	for _, y := range l.layers {
		n += y.len()
	}
	return n
}

// Head returns the newest committed head.
func (l *Layout) Head() format.Head { return l.head }

// LastSegment returns the newest segment that the newest committed head names.
func (l *Layout) LastSegment() format.Number { return l.segmentName(l.head.LastSegment) }

// Behind is how many segments are behind the checkpoint.
func (l *Layout) Behind() int { return len(l.newSegments) }

// Merging reports whether a checkpoint is being made.
func (l *Layout) Merging() bool { return l.merging }

// Used is how many blocks hold data. Those that were overwritten since the last checkpoint may count twice.
func (l *Layout) Used() uint64 {
	blocks := l.index.data + l.sum.used
	for _, y := range l.layers {
		blocks += y.data
	}
	return blocks
}

// Freeing is how many bytes of the store the next checkpoints free, as far as is known.
func (l *Layout) Freeing() uint64 {
	return (l.yield().sparse - l.yield().unsure + l.sum.deleted) * format.BlockSize
}

// Unstored returns from which LSN on only the log has the changes, and since when the oldest of them has waited: 0 if it is in no
// segment yet. It returns false if the store has all.
func (l *Layout) Unstored() (from uint64, since int64, some bool) {
	if l.index.len() == 0 {
		return 0, 0, false
	}
	since = l.filling.since
	if len(l.cuts) > 0 {
		since = l.cuts[0].since
	}
	return l.head.Upto, since, true
}

// Piece is a range of blocks that have one source.
type Piece struct {
	Place, Blocks uint64
	From          Source
	Log           LogRef
	Ref           format.Ref
}

// Source is where a piece is.
type Source int

// The sources.
const (
	FromMap   Source = iota // the map knows
	FromLog                 // see Log
	FromStore               // see Ref
)

// Locate adds the pieces of a range, each from its newest source. They and the map that is returned are of the same moment.
func (l *Layout) Locate(pieces []Piece, place, blocks uint64) ([]Piece, *format.Checkpoint) {
	l.index.visit(place, blocks, func(place, blocks uint64, at LogRef, known bool) {
		if known {
			pieces = append(pieces, Piece{Place: place, Blocks: blocks, From: FromLog, Log: at})
			return
		}
		pieces = locateStored(pieces, l.layers, place, blocks)
	})
	return pieces, l.top
}

// Moved reports whether a piece of the log is elsewhere by now: in the store, or written again.
func (l *Layout) Moved(p *Piece) bool {
	same := false
	l.index.visit(p.Place, p.Blocks, func(_, _ uint64, at LogRef, known bool) { same = same || known && at.LSN == p.Log.LSN })
	return !same
}

// Top returns the map that the newest committed head names.
func (l *Layout) Top() *format.Checkpoint { return l.top }

// Name returns the object that holds a reference's block.
func (l *Layout) Name(ref format.Ref) (format.Name, bool) {
	o, ok := l.Find(ref)
	return o.Name, ok
}

// Find returns the object that holds a reference's block.
func (l *Layout) Find(ref format.Ref) (Object, bool) {
	if ref.Kind() == format.KindSegment {
		if row, ok := l.newSegments[ref.Number()]; ok {
			return row.object(l.o.Volume, ref.Number()), true
		}
	}
	return Find(l.top, ref)
}

func (r *segmentRow) object(volume format.ID, number uint64) Object {
	name := format.Name{Volume: volume, Kind: format.KindSegment, Number: format.Number{Number: number, Term: r.Term}}
	return Object{Name: name, Version: r.version, Blocks: int(r.blocks)}
}

// Find returns the object that holds a reference's block by a checkpoint.
func Find(top *format.Checkpoint, ref format.Ref) (Object, bool) {
	if e := findEntry(top.Objects, ref); e != nil {
		return objectOf(top, e), true
	}
	return Object{}, false
}

// objectOf returns the object of an entry in a checkpoint.
func objectOf(top *format.Checkpoint, e *format.Object) Object {
	author := top.Authors[e.Author]
	name := format.Name{Volume: author.Volume, Kind: e.Kind(), Number: format.Number{Number: e.Number, Term: author.Term}}
	return Object{name, uint32(e.Version), int(e.Blocks), int(e.Pages)}
}

// findEntry returns the entry of the object that holds a reference's block, or nil.
func findEntry(entries []format.Object, ref format.Ref) *format.Object {
	i, found := slices.BinarySearchFunc(entries, ref, func(o format.Object, ref format.Ref) int { return cmp.Compare(o.First, ref) })
	if !found {
		i--
	}
	if i < 0 || !entries[i].Merged && ref-entries[i].First >= format.Ref(entries[i].Blocks) || entries[i].First.Kind() != ref.Kind() {
		return nil
	}
	return &entries[i]
}
