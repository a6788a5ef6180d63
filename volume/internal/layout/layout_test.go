package layout

import (
	"flag"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/gravenio/graven/test/testseed"
	"github.com/gravenio/graven/volume/format"
)

var first = flag.Uint64("seed", 0, "the first seed; 0 for the usual one")

const (
	places = 3 * format.PageRefs / 2 // blocks of the disk: two pages of the map
	ring   = 64
)

// content is what a block has: 0, or which block of which record.
func content(at LogRef) uint64 {
	if at.Zero {
		return 0
	}
	return at.LSN<<8 | uint64(at.Block)
}

// world is a disk whose layout is used in a random order.
type world struct {
	t   *testing.T
	rng *rand.Rand
	l   *Layout

	committed  uint64 // LSN
	applied    uint64 // LSN up to which disk and snapshots are
	disk       [places]uint64
	snapshots  map[format.ID]*[places]uint64
	taken      byte                        // snapshots so far
	reverts    map[format.Number]format.ID // checkpoints that roll the disk back
	clones     map[format.ID]*clone
	log        []Change
	tail       uint64
	cut        []*Segment // not stored
	objects    map[format.Name]*object
	top        map[format.Number]*format.Checkpoint
	merge      *Merge
	head       format.Head // the newest one that is committed
	generation uint64
}

// object is what the store has under a name. Nothing else is left of it when it is deleted.
type object struct {
	Directory
	blocks map[format.Ref]uint64
	pages  map[format.Ref]*format.Page
}

func newWorld(t *testing.T, seed uint64) *world {
	w := &world{
		t: t, rng: rand.New(rand.NewPCG(seed, 0)), objects: map[format.Name]*object{}, top: map[format.Number]*format.Checkpoint{},
		snapshots: map[format.ID]*[places]uint64{}, reverts: map[format.Number]format.ID{}, clones: map[format.ID]*clone{},
	}
	w.tail, w.committed = 1, 1 // no record has LSN 0 here
	w.head = format.Head{Size: places * format.BlockSize, Upto: 1}
	w.top[format.Number{}] = EmptyTop(w.head.Size)
	w.open()
	return w
}

// open is the next gateway: it has what log and store have.
func (w *world) open() {
	w.generation++
	top := w.top[w.head.Checkpoint]
	if head, err := format.DecodeHead(w.head.Encode()); err != nil || !slices.Equal(head.Records, w.head.Records) {
		w.t.Fatalf("the head %+v: %v", w.head, err)
	}
	var segments []Directory
	for n := top.LastSegment + 1; n <= w.head.LastSegment; n++ {
		term, _ := w.head.TermOf(n)
		segments = append(segments, w.object(format.Name{Kind: format.KindSegment, Number: format.Number{Number: n, Term: term}}).Directory)
	}
	w.committed, w.cut = w.tail, nil // what was appended is committed then
	o := Options{Term: format.Term{Epoch: w.generation}, Ring: ring, SegmentBlocks: 20, CheckpointSegments: 4}
	o.FullSnapshots = true // the model stores no maps
	w.l = New(o, &w.head, top, segments, w.log)
	w.head = w.l.Head()
	named := w.l.Named()
	for name := range w.objects { // what crashes have left there
		if !named(name) {
			delete(w.objects, name)
		}
	}
	for n := range w.top {
		if n.Number > 0 && !named(format.Name{Kind: format.KindCheckpoint, Number: n}) {
			delete(w.top, n)
		}
	}
	w.findClones()
	w.merge = w.l.NextMerge()
	w.replay()
}

// replay makes the disk what the committed changes say.
func (w *world) replay() {
	for _, c := range w.log {
		if c.End > w.committed {
			break
		}
		if c.End <= w.applied {
			continue
		}
		w.applied = c.End
		if s := c.Snapshot; s != nil && s.Delete {
			delete(w.snapshots, s.ID)
			continue
		} else if s != nil {
			disk := w.disk
			w.snapshots[s.ID] = &disk
			continue
		}
		for i := range c.Blocks {
			w.disk[c.Place+i] = content(c.At.Plus(i))
		}
	}
}

func (w *world) append() {
	if w.rng.IntN(8) == 0 {
		w.changeSnapshot()
		return
	}
	w.write()
}

func (w *world) write() {
	place := w.rng.Uint64N(places)
	c := Change{Place: place, Blocks: 1 + w.rng.Uint64N(min(places-place, 15)), At: LogRef{LSN: w.tail, Zero: w.rng.IntN(4) == 0}, End: w.tail + 1}
	w.tail++
	w.log = append(w.log, c)
	w.l.Appended(c)
}

func (w *world) commit() {
	w.committed += w.rng.Uint64N(w.tail - w.committed + 1)
	w.l.Committed(w.committed)
	w.replay()
}

func (w *world) cutSome() {
	for more := true; more; {
		var s *Segment
		if s, more = w.l.Cut(w.rng.IntN(3) == 0, 1); s != nil && !s.IsStored() {
			w.cut = append(w.cut, s)
		}
	}
}

// store stores one of the segments that are cut, not always the oldest.
func (w *world) store() {
	if len(w.cut) == 0 {
		return
	}
	i := w.rng.IntN(len(w.cut))
	s := w.cut[i]
	w.cut = append(w.cut[:i], w.cut[i+1:]...)
	name := format.Name{Kind: format.KindSegment, Number: format.Number{Number: s.Number, Term: w.l.o.Term}}
	o := w.put(name)
	o.Before = s.Before
	block := 0
	s.Pieces(func(place, blocks uint64, at LogRef) bool {
		e := format.Extent{Place: place, Blocks: uint32(blocks), Ref: format.Hole}
		if !at.Zero {
			e.Ref, e.Index = format.SegmentRef(s.Number, block), uint32(block)
			for i := range blocks {
				o.blocks[format.SegmentRef(s.Number, block)] = content(at.Plus(i))
				block++
			}
		}
		o.Extents = append(o.Extents, e)
		return true
	})
	w.l.Stored(s, o.Extents, 1)
}

// put makes a new object.
func (w *world) put(name format.Name) *object {
	if w.objects[name] != nil {
		w.t.Fatalf("the name %v is used twice", name)
	}
	o := &object{blocks: map[format.Ref]uint64{}, pages: map[format.Ref]*format.Page{}}
	o.Name, o.Version = name, format.Version2
	w.objects[name] = o
	return o
}

func (w *world) object(name format.Name) *object {
	o := w.objects[name]
	if o == nil {
		w.t.Fatalf("object %v is missing", name)
	}
	return o
}

func (w *world) commitHead(crashes bool) {
	h, some := w.l.NextHead()
	if !some {
		return
	}
	if h.Checkpoint != w.head.Checkpoint {
		if id, ok := w.reverts[h.Checkpoint]; ok {
			w.disk = *w.snapshots[id]
		}
	}
	w.head = h
	if crashes && w.rng.IntN(5) == 0 { // the gateway crashes before it knows
		w.open()
		return
	}
	w.l.HeadCommitted(h)
	w.findClones()
	for _, d := range w.l.Dropped() {
		delete(w.objects, d.Name)
		if d.Kind == format.KindCheckpoint {
			delete(w.top, d.Number)
		}
	}
	for len(w.log) > 0 && w.log[0].At.LSN < h.Upto { // trimmed
		w.log = w.log[1:]
	}
	if m := w.l.NextMerge(); m != nil {
		w.merge = m
	}
}

func (w *world) mergeMap() {
	m := w.merge
	if w.merge = nil; m == nil {
		return
	}
	m.Start(1)
	m.Revert()
	write := w.newPages(m)
	err := m.Changes(1, func(some []PageChange) error {
		for i := range some {
			if page := *w.page(m.Top, some[i].Old); m.Apply(&some[i], &page) {
				write(some[i].Number, &page)
			}
		}
		return nil
	})
	if err != nil {
		w.t.Fatal(err)
	}
	write(0, nil)
	write = w.newPages(m)
	for _, n := range m.SparsePages(1) {
		write(n, w.page(m.Top, m.Top.Pages[n]))
	}
	write(0, nil)
	for i, some := m.Deleted(); some && w.rng.IntN(4) > 0; i, some = m.Deleted() {
		if err := m.Forget(i, func(at int) ([]format.Ref, error) { return w.tree(m, at), nil }, w.pages(m)); err != nil {
			w.t.Fatal(err)
		}
	}
	for range w.rng.IntN(3) {
		w.collect(m)
	}
	m.Finish()
	name := m.Name()
	w.top[name] = m.Top
	if m.Reverts() {
		w.reverts[name] = m.revert.id
	}
	w.l.Merged(name, m)
}

// newPages returns a function that writes pages into one object. It is called with nil at the end.
func (w *world) newPages(m *Merge) func(number uint64, page *format.Page) {
	var o *object
	return func(number uint64, page *format.Page) {
		if o == nil && page != nil {
			o = w.put(format.Name{Kind: format.KindPages, Number: format.Number{Number: m.NewObject(), Term: w.l.o.Term}})
		}
		switch {
		case page != nil:
			ref := format.PageRef(o.Number.Number, len(o.pages))
			o.pages[ref] = page
			m.Place(number, ref)
		case o != nil:
			m.Finished(o.Number.Number, len(o.pages))
		}
	}
}

var noPage format.Page // read-only

func (w *world) page(top *format.Checkpoint, ref format.Ref) *format.Page {
	if ref == format.Hole {
		return &noPage
	}
	o, ok := Find(top, ref)
	if !ok || w.object(o.Name).pages[ref] == nil {
		w.t.Fatalf("no object has page %v", ref)
	}
	return w.object(o.Name).pages[ref]
}

// collect merges some of the objects of which little is needed.
func (w *world) collect(m *Merge) {
	sparse := m.Sparse(w.rng.IntN(200))
	all := m.Open(sparse)
	defer m.Settle()
	for i := range all {
		for j := range all[i].Victims {
			v := &all[i].Victims[j]
			v.Directory = &w.object(v.Name).Directory
		}
	}
	if len(all) == 0 {
		return
	}
	find := m.Find
	if all[0].Tree < len(m.Top.Snapshots) {
		find = func(all []Group, some int, pages func([]format.Ref) ([]*format.Page, error)) error {
			return m.FindIn(all, w.tree(m, all[0].Tree), some, pages)
		}
	}
	if err := find(all, 1+w.rng.IntN(2), w.pages(m)); err != nil {
		w.t.Fatal(err)
	}
	pinning := m.Pinning(&all[0])
	for _, snapshot := range pinning {
		if err := m.Pin(all, w.tree(m, snapshot), 1+w.rng.IntN(2), w.pages(m)); err != nil {
			w.t.Fatal(err)
		}
	}
	for i := range all {
		g := &all[i]
		if !g.Movable() && len(pinning) > 0 {
			m.Spare(g)
			continue
		}
		if !g.Movable() {
			w.t.Fatal("a group is spared, and nothing is damaged")
		}
		if len(g.Living) == 0 {
			m.Replace(g, 0)
			continue
		}
		o := w.put(format.Name{Kind: format.KindMerged, Number: format.Number{Number: m.NewObject(), Term: w.l.o.Term}})
		for n, l := range g.Living {
			o.blocks[l.Ref] = w.object(g.Victims[l.Victim].Name).blocks[l.Ref]
			o.Extents = append(o.Extents, format.Extent{Place: l.Place, Ref: l.Ref, Blocks: 1, Index: uint32(n)})
		}
		m.Replace(g, o.Number.Number)
	}
}

// check reads the whole disk.
func (w *world) check(seed uint64, step int) {
	w.t.Helper()
	fail := func(format string, args ...any) {
		w.t.Helper()
		w.t.Fatalf("seed %d, step %d: "+format, append([]any{seed, step}, args...)...)
	}
	pieces, top := w.l.Locate(nil, 0, places)
	next := uint64(0)
	for _, p := range pieces {
		if p.Place != next {
			fail("a piece begins at %d, the one before ends at %d", p.Place, next)
		}
		for i := range p.Blocks {
			got := uint64(0)
			switch p.From {
			case FromLog:
				got = content(p.Log.Plus(i))
			case FromStore:
				got = w.stored(p.Ref.Plus(i))
			case FromMap:
				got = w.stored(w.page(top, top.Pages[(p.Place+i)/format.PageRefs])[(p.Place+i)%format.PageRefs])
			}
			if want := w.disk[p.Place+i]; got != want {
				fail("block %d has %#x, want %#x; %+v", p.Place+i, got, want, p)
			}
		}
		next += p.Blocks
	}
	if next != places {
		fail("the pieces end at %d", next)
	}
	w.checkClones()
	known := w.l.Snapshots()
	if len(known) != len(w.snapshots) {
		fail("snapshots %+v, want %d", known, len(w.snapshots))
	}
	for _, s := range known {
		if w.snapshots[s.ID] == nil {
			fail("snapshot %v is known, and was deleted", s.ID)
		}
		if s.Checkpoint.Number == 0 {
			continue
		}
		for place, want := range w.snapshots[s.ID] {
			if got := w.stored(w.page(top, w.top[s.Checkpoint].Pages[place/format.PageRefs])[place%format.PageRefs]); got != want {
				fail("block %d of snapshot %v has %#x, want %#x", place, s.ID, got, want)
			}
		}
	}
}

// stored is what the store has at a reference.
func (w *world) stored(ref format.Ref) uint64 {
	if ref == format.Hole {
		return 0
	}
	name, ok := w.l.Name(ref)
	if !ok {
		w.t.Fatalf("no object has block %v", ref)
	}
	value, ok := w.object(name).blocks[ref]
	if !ok {
		w.t.Fatalf("block %v is said to be in %v, and is not", ref, name)
	}
	return value
}

// settle does all that is left: then the store has everything, and nothing else.
func (w *world) settle(seed uint64) {
	w.t.Helper()
	w.drain()
	w.release()
	for i := 0; w.l.hasDeleted() || w.l.mustDelete() || w.l.mustHold(); i++ {
		if i == 100 {
			w.t.Fatalf("seed %d: deleted snapshots stay: %+v", seed, w.l.top.Snapshots)
		}
		w.merge = w.l.startMerge()
		w.drain()
	}
	named := w.l.Named()
	for name := range w.objects {
		if !named(name) {
			w.t.Errorf("seed %d: object %v is left, and nothing needs it", seed, name)
		}
	}
	for n := range w.top {
		if n.Number > 0 && !named(format.Name{Kind: format.KindCheckpoint, Number: n}) {
			w.t.Errorf("seed %d: checkpoint %v is left, and nothing needs it", seed, n)
		}
	}
	if from, _, some := w.l.Unstored(); some {
		w.t.Errorf("seed %d: from LSN %d on, only the log has the changes", seed, from)
	}
	w.check(seed, -1)
	w.checkCounts(seed)
}

// drain has everything stored and merged.
func (w *world) drain() {
	w.t.Helper()
	w.committed = w.tail
	w.l.Committed(w.committed)
	w.replay()
	for more := true; more; {
		var s *Segment
		if s, more = w.l.Cut(true, 1); s != nil && !s.IsStored() {
			w.cut = append(w.cut, s)
		}
	}
	for i := 0; w.l.Waiting() > 0 || w.merge != nil || w.l.Merging(); i++ {
		if i == 1000 {
			w.t.Fatalf("%d segments wait, merging %v", w.l.Waiting(), w.l.Merging())
		}
		for len(w.cut) > 0 {
			w.store()
		}
		w.mergeMap()
		w.commitHead(false)
	}
}

// Reads find the newest committed content of each block in every order of the steps, and after a crash between any two.
func TestAnyOrder(t *testing.T) {
	t.Parallel()
	from := *first
	if from == 0 {
		from = testseed.New(t)
	}
	for seed := from; seed < from+100; seed++ {
		w := newWorld(t, seed)
		for step := range 300 {
			switch w.rng.IntN(12) {
			case 0, 1, 2, 3:
				w.append()
			case 4, 5:
				w.commit()
			case 6:
				w.cutSome()
			case 7, 8:
				w.store()
			case 9:
				w.commitHead(true)
			case 10:
				w.mergeMap()
			default:
				switch w.rng.IntN(30) {
				case 0, 1, 2:
					w.open()
				case 3:
					w.rollback()
				case 4, 5, 6, 7, 8:
					w.hold()
				case 12, 13, 14:
					w.abandon()
				case 9, 10, 11: // the store is full
					if w.merge == nil {
						w.merge = w.l.TrimMerge()
					}
				}
			}
			w.check(seed, step)
		}
		w.settle(seed)
	}
}

// A checkpoint comes the later the more the disk holds, up to 1024 segments.
func TestCheckpointAfter(t *testing.T) {
	t.Parallel()
	for objects, want := range map[int]int{0: 16, 100: 25, 3000: 750, 10_000: 1024} {
		top := EmptyTop(1 << 40)
		for i := range uint64(objects) {
			top.Objects = append(top.Objects, format.Object{First: format.SegmentRef(i+1, 0), Number: i + 1, Blocks: format.MaxBlocks, Alive: format.MaxBlocks})
		}
		top.Authors = []format.Author{{}}
		o := Options{Ring: 256 << 20, SegmentBlocks: format.MaxBlocks, CheckpointSegments: 1024}
		l := New(o, &format.Head{Version: 2, Size: 1 << 40}, top, nil, nil)
		for n := 1; ; n++ {
			l.newSegments[uint64(objects+n)] = segmentRow{blocks: format.MaxBlocks}
			if due := l.due(); due || n == want {
				if !due || n != want {
					t.Errorf("with %d objects: due is %v after %d segments, want %d", objects, due, n, want)
				}
				break
			}
		}
	}
}
