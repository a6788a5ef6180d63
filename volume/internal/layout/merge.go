package layout

import (
	"cmp"
	"maps"
	"slices"

	"github.com/gravenio/graven/volume/format"
)

// Merge is a checkpoint that is being made: the references to new segments are put into the map, and objects that hold little of the disk
// are merged. Nothing else uses it meanwhile.
type Merge struct {
	Before format.Number      // names the last checkpoint
	Top    *format.Checkpoint // the new map; Start makes it
	PutOff bool               // the caller has left space that it could free to the next checkpoint, which is then made at once
	Yield  func()             // unless nil, it is called often during long computations

	o      Options
	below  int // the percent of live blocks below which a group is merged
	old    *format.Checkpoint
	layer  *layer                // what is new
	rows   map[uint64]segmentRow // its segments
	author uint32
	used   uint64 // blocks of the disk that hold data

	records  []*format.SnapshotRecord // changes of snapshots that the last checkpoint lacks; deletions are done early
	reading  map[format.ID]int        // these snapshots stay
	holds    []hold                   // to be noted
	revert   *revert                  // for a rollback
	keys     *format.Keys             // in place of those of the last checkpoint; or nil
	size     uint64                   // that the disk gets, in bytes; 0 if it stays as it is
	spared   map[format.Ref]int64     // objects that were not merged, by their first reference: when that was, in milliseconds since 1970
	pinned   bool                     // it has found objects that clones need
	wasDue   bool                     // its collection may have had no budget
	addsMap  bool                     // it adds a map-only snapshot
	replaced []replacement
	dropped  []Dropped
	sum      summary // of the finished checkpoint
	steps    uint    // see step

	unsharing unsharing // see Unshare
	convert   *convert  // nil unless it converts objects
	refused   bool      // it has found objects that are not worth compressing
}

// Dropped is an object that no checkpoint names from one on.
type Dropped struct {
	format.Name
	Size int64 // in bytes; nearly right for objects of pages, whose directory was not read
}

// step counts a unit of work that takes less than a microsecond.
func (m *Merge) step() {
	if m.steps++; m.steps%256 == 0 && m.Yield != nil {
		m.Yield()
	}
}

// NextMerge returns a checkpoint to be made, or nil if it is not time for one, or one is being made.
func (l *Layout) NextMerge() *Merge {
	if l.merging || !l.due() {
		return nil
	}
	m := l.startMerge()
	m.wasDue = true
	return m
}

// EarlyMerge is NextMerge for when the next open shall be quick: it is time after so many segments, whose directories that would have to read.
func (l *Layout) EarlyMerge(segments int) *Merge {
	if l.merging || len(l.newSegments) < segments {
		return nil
	}
	return l.startMerge()
}

// RestMerge is NextMerge for when the guest rests: it is time as soon as that may free clearly more than it costs. If the last one has freed
// nothing, it waits for new segments: each takes room in the log for its head.
func (l *Layout) RestMerge() *Merge {
	if l.merging || l.futile || !l.paysAtRest(l.yield().sparse) {
		return nil
	}
	return l.startMerge()
}

// FullMerge is NextMerge for when the store is full: it is time if that may free anything. The same holds for the last
// one. With mayCompress, the checkpoint also compresses whatever waits for that, however new it is.
func (l *Layout) FullMerge(mayCompress bool) *Merge {
	cost := uint64(l.o.SegmentBlocks/16) + uint64(l.top.Bytes())/format.BlockSize
	collects := !l.futile && (l.hasDeleted() || l.mustDelete() || l.gain(l.sum.dead) > cost)
	compresses := mayCompress && !l.stalled && l.Compresses() && l.Unconverted(l.head.LastSegment).Waiting > cost
	if l.merging || (!collects && !compresses) {
		return nil
	}
	m := l.startMerge()
	m.below = fullBelow
	if compresses {
		m.convert = &convert{compress: true, upto: l.head.LastSegment}
	}
	return m
}

// startMerge takes the oldest layer.
func (l *Layout) startMerge() *Merge {
	if len(l.layers) == 1 {
		l.endLayer(l.head.LastSegment, l.head.Upto, nil)
	}
	l.merging, l.noting = true, slices.Clone(l.holds)
	first, rows := l.layers[0], maps.Clone(l.newSegments)
	maps.DeleteFunc(rows, func(number uint64, _ segmentRow) bool { return number > first.last.Number })
	flatten := l.unsharing
	l.unsharing = unsharing{}
	return &Merge{
		spared: l.spared, below: l.below(), records: slices.Clone(l.records), reading: maps.Clone(l.reading),
		holds:  l.noting,
		Before: l.head.Checkpoint, o: l.o, old: l.top, layer: first, rows: rows, unsharing: flatten,
	}
}

// due reports whether so much is behind the checkpoint that the next one has to be made. That of a large disk is not made for a few blocks.
func (l *Layout) due() bool {
	n := len(l.newSegments)
	return len(l.layers) > 1 || l.mustDelete() || l.mustHold() || l.mustCatchUp() || l.waiting() >= mergeAt || len(l.head.Writers) == format.MaxWriters || n >= l.o.CheckpointSegments ||
		n >= l.checkpointAfter() && blocksOf(l.newSegments) >= 4*max(uint64(l.top.Bytes()), uint64(8*len(l.top.Pages)))/format.BlockSize
}

// Due reports whether the next checkpoint waits for the one that is being made.
func (l *Layout) Due() bool {
	return len(l.layers) > 2 || l.waiting() >= mergeAt || l.merging && l.head.LastSegment >= l.layers[0].last.Number+uint64(l.checkpointAfter()) || l.mustMerge(l.head.Writers)
}

// gain returns how many blocks of the store the next checkpoint can free, at most, if it frees some of what the last one knows.
func (l *Layout) gain(known uint64) uint64 {
	blocks, data := uint64(0), uint64(0)
	for _, y := range l.layers {
		blocks, data = blocks+y.blocks, data+y.data
	}
	behind := blocksOf(l.newSegments)
	return known + l.sum.asStored(min(blocks, l.sum.used)) + behind - min(behind, data)
}

// Merged takes a checkpoint that has been stored. The next head names it.
func (l *Layout) Merged(name format.Number, m *Merge) {
	goesOn := m.IsAwaited() || m.PutOff || m.pinned || m.letsGo() || len(m.unsharing.copied) > 0 || m.below < l.below()
	goesOn = goesOn || (m.wasDue && !l.futile)
	l.merged = &merged{
		name: name, top: m.Top, sum: m.sum, dropped: m.dropped, goesOn: goesOn, putOff: m.PutOff, reverts: m.Reverts(),
		stalled: !m.HasFreed() && (l.stalled || m.convert != nil) && !m.refused,
	}
}

// letsGo reports whether a snapshot or a clone has gone with this checkpoint. What they needed may have to be merged to be freed.
func (m *Merge) letsGo() bool {
	return len(m.Top.Snapshots) < len(m.old.Snapshots) || slices.ContainsFunc(m.holds, func(h hold) bool { return !h.needs })
}

// NewBlocks is how many blocks the new segments have.
func (m *Merge) NewBlocks() int { return int(blocksOf(m.rows)) }

// NewSegments is how many they are.
func (m *Merge) NewSegments() int { return len(m.rows) }

func blocksOf(rows map[uint64]segmentRow) (n uint64) {
	for _, row := range rows {
		n += uint64(row.blocks)
	}
	return n
}

// CanDelayMerge reports whether heads can be committed without another checkpoint.
func (l *Layout) CanDelayMerge() bool { return !l.mustMerge(l.head.Writers) }

// spareTime is after how many milliseconds an object that could not be merged is tried again.
const spareTime = 3_600_000

// Start copies the last checkpoint, and adds the new segments to its table of objects. now is in milliseconds since 1970.
func (m *Merge) Start(now int64) {
	size := cmp.Or(m.size, m.old.Size)
	m.Top = &format.Checkpoint{
		Size: size, Time: now, LastSegment: m.layer.last.Number, LastTerm: m.layer.last.Term, Upto: m.layer.upto,
		LastObject: m.old.LastObject,
		Keys:       cmp.Or(m.keys, m.old.Keys),
		Pages:      make([]format.Ref, format.PagesOf(size)), Objects: slices.Clone(m.old.Objects), Authors: slices.Clone(m.old.Authors),
	}
	for i, ref := range m.old.Pages[:min(len(m.old.Pages), len(m.Top.Pages))] {
		if ref != format.Hole { // the memory of holes stays untouched
			m.Top.Pages[i] = ref
		}
	}
	m.used = usedBlocks(m.old)
	m.startSnapshots()
	maps.DeleteFunc(m.spared, func(_ format.Ref, since int64) bool {
		return now-since > spareTime || (m.convert != nil && m.convert.retry && since != whileHeld)
	})
	for _, o := range m.old.Objects {
		if o.First.Kind() == format.KindPages { // a checkpoint of version 1 does not count them
			m.Top.LastObject = max(m.Top.LastObject, o.First.Number())
		}
	}
	m.author = m.authorOf(m.o.Term)
	for number, row := range m.rows {
		if row.blocks == 0 { // it has trims only, which the map has from now on
			m.Drop(row.object(m.o.Volume, number), row.size)
			continue
		}
		m.Top.Objects = append(m.Top.Objects, format.Object{
			First: format.SegmentRef(number, 0), Number: number, Author: m.authorOf(row.Term), Blocks: uint16(row.blocks), Version: uint8(row.version),
		})
	}
	m.sort()
}

func (m *Merge) sort() {
	slices.SortFunc(m.Top.Objects, func(a, b format.Object) int { return cmp.Compare(a.First, b.First) })
}

// Drop has an object deleted when the checkpoint is committed, if it is the volume's own. Its size is worked out if it is 0.
func (m *Merge) Drop(o Object, size int64) {
	if o.Volume != m.o.Volume {
		return
	}
	if size == 0 {
		size = o.LeastSize()
	}
	m.dropped = append(m.dropped, Dropped{o.Name, size})
}

func (m *Merge) authorOf(t format.Term) uint32 {
	a := format.Author{Volume: m.o.Volume, Term: t}
	i := slices.Index(m.Top.Authors, a)
	if i < 0 {
		i = len(m.Top.Authors)
		m.Top.Authors = append(m.Top.Authors, a)
	}
	return uint32(i)
}

// PageChange is what has changed in a page of the map.
type PageChange struct {
	Number uint64
	Old    format.Ref // of the page
	pieces []refPiece
}

type refPiece struct {
	place, blocks uint64
	ref           format.Ref
}

// ChangedPages is how many pages get new blocks.
func (m *Merge) ChangedPages() (n int) {
	next := uint64(0) // the first page that was not counted
	m.layer.all(func(place, blocks uint64, ref format.Ref) bool {
		m.step()
		if end := (place+blocks-1)/format.PageRefs + 1; ref != format.Hole {
			n, next = n+int(end-max(next, place/format.PageRefs)), end
		}
		return true
	})
	return n
}

// Changes calls f with all pages that change, up to some at a time.
func (m *Merge) Changes(most int, f func([]PageChange) error) error {
	var some []PageChange
	var err error
	m.layer.all(func(place, blocks uint64, ref format.Ref) bool {
		for blocks > 0 && err == nil {
			m.step()
			number := place / format.PageRefs
			n := min(blocks, (number+1)*format.PageRefs-place)
			if ref == format.Hole && m.Top.Pages[number] == format.Hole {
				place, blocks = place+n, blocks-n // such as the trim of an empty disk
				continue
			}
			if len(some) == 0 || some[len(some)-1].Number != number {
				if len(some) == most {
					err = f(some)
					some = some[:0]
				}
				some = append(some, PageChange{Number: number, Old: m.Top.Pages[number]})
			}
			p := &some[len(some)-1]
			p.pieces = append(p.pieces, refPiece{place, n, ref})
			place, blocks, ref = place+n, blocks-n, ref.Plus(n)
		}
		return err == nil
	})
	if err != nil || len(some) == 0 {
		return err
	}
	return f(some)
}

// Apply changes a page. It returns false if nothing is left in it; then it needs no object.
func (m *Merge) Apply(c *PageChange, page *format.Page) bool {
	for _, p := range c.pieces {
		for at := range p.blocks {
			slot := &page[(p.place+at)%format.PageRefs]
			m.removed(*slot)
			*slot = p.ref.Plus(at)
			m.added(*slot)
			m.step()
		}
	}
	if *page == (format.Page{}) {
		m.Top.Pages[c.Number] = format.Hole
		return false
	}
	return true
}

// added notes that the map has another reference to a block.
func (m *Merge) added(ref format.Ref) {
	if ref.Stored() {
		m.used++
		m.count(ref, 1)
	}
}

// removed notes that the map has lost a reference to a block. One that a snapshot has stays alive.
func (m *Merge) removed(ref format.Ref) {
	if !ref.Stored() {
		return
	}
	m.used -= min(m.used, 1)
	s := m.Top.Snapshots
	switch newest := len(s) - 1; {
	case newest < 0 || ref.Number() > s[newest].LastSegment:
		m.count(ref, -1)
	case (newest == 0 || ref.Number() > s[newest-1].LastSegment) && m.isOwn(ref):
		s[newest].Alone++
	}
}

// count changes how many blocks of an object are alive.
func (m *Merge) count(ref format.Ref, by int) {
	if o := findEntry(m.Top.Objects, ref); o != nil {
		o.Alive = uint16(min(max(0, int(o.Alive)+by), int(o.Blocks)))
	}
}

// NewObject returns the number of the next object of pages, or of kind m. No two have the same.
func (m *Merge) NewObject() uint64 {
	m.Top.LastObject++
	return m.Top.LastObject
}

// Place records where a page of the map will be.
func (m *Merge) Place(page uint64, ref format.Ref) { m.Top.Pages[page] = ref }

// Finished adds an object of pages, which is complete, to the table.
func (m *Merge) Finished(number uint64, blocks int) {
	m.Top.Objects = append(m.Top.Objects, format.Object{
		First: format.PageRef(number, 0), Number: number, Author: m.author, Blocks: uint16(blocks),
		Alive: uint16(blocks), Version: format.Version2,
	}) // references to pages are higher than all others, and the newest ones the highest
}
