package volume

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/layout"
	"github.com/gravenio/graven/volume/internal/reserve"
	"github.com/gravenio/graven/volume/internal/staging"
	"github.com/gravenio/graven/volume/objects"
)

const (
	// maxStages bounds the stages that no head covers, and so their memory and the work of an open.
	maxStages = 8
	// deleteTime is how long Close waits for the deletion of stages. The next gateway's sweep finds the remainder.
	deleteTime = 2 * time.Second
)

// stages has the data of staged writes until a head covers their records, and then deletes their
// stages. Package volume/internal/staging has the rules.
type stages struct {
	life      lifetime
	upload    *uploader
	allowance *allowance

	store  staging.Store // nil if writes are not staged
	sizes  stageSizes
	stream stream

	ordinary atomic.Int64  // blocks that were written to the log
	written  atomic.Uint64 // see Stats.Staged
	sending  chan struct{} // has an element for each piece on its way
	wakeup   wait.Signal   // stages wait for their deletion

	mu      sync.RWMutex // guards the fields below, and those of each stage
	all     map[format.Name]*stage
	open    *stage                // takes the next piece; nil if none does
	number  uint64                // of this gateway's newest stage
	last    <-chan struct{}       // see piece.done; of the newest piece
	data    map[uint64]stagedData // by the LSN of their record
	covered uint64                // the LSN up to which the newest head has the records
	dropped []format.Name         // that are not deleted yet
	deleted chan struct{}         // closed and replaced after each round of deletions
}

// stagedData is the data of one record.
type stagedData struct {
	first int // the block at which they begin in their stage
	bytes []byte
	lost  []bool // for each block; nil unless an open has loaded them
}

// stage is a stage with its data.
type stage struct {
	name    format.Name
	write   staging.Stage // nil for the stage of an earlier gateway
	buf     []byte        // in which its segment is built
	crcs    []uint32      // of the blocks in buf
	release func()        // of buf

	blocks   int      // that pieces have taken
	ordinary int64    // stages.ordinary when it began
	users    int      // pieces without a result, and the packer
	records  []uint64 // their LSNs
	end      uint64   // the LSN after the last record
}

func (st *stages) init(life lifetime, o *Options, l limits, upload *uploader) {
	st.life, st.upload = life, upload
	st.stream.warning.Interval = time.Hour
	st.sizes, st.wakeup, st.deleted = stageSizesFor(o.SegmentBlocks), wait.NewSignal(), make(chan struct{})
	st.sending = make(chan struct{}, maxSending)
	st.all, st.data = map[format.Name]*stage{}, map[uint64]stagedData{}
	if !o.NoStaging && l.puts == puts { // else memory is short
		st.store, _ = o.Store.(staging.Store)
	}
}

// start begins the deletions. The writes of a job are not staged: a job that fails at the fill limit would leave its stages behind.
func (st *stages) start(class reserve.Class) {
	if class == reserve.Background {
		st.store = nil
	}
	st.life.running.Go(st.deleteDropped)
}

// recorded takes the data of a record that was appended.
func (st *stages) recorded(p *piece, lsn, end uint64) {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.data[lsn] = stagedData{first: int(p.Block), bytes: p.data}
	p.stage.records, p.stage.end = append(p.stage.records, lsn), end
}

// ReadAt is [Log.ReadAt] for the data of a staged write.
func (st *stages) ReadAt(p []byte, lsn uint64, off int) error {
	st.mu.RLock()
	defer st.mu.RUnlock()
	data, ok := st.data[lsn]
	switch {
	case !ok:
		return ErrOverwritten
	case data.lost != nil && slices.Contains(data.lost[off/block:][:len(p)/block], true):
		return fmt.Errorf("%w: %w", ErrDamaged, errStageLost)
	}
	copy(p, data.bytes[off:])
	return nil
}

// seal ends the stage of a segment. If the stage can become the segment, seal returns its buffer and the checksums
// of the blocks in that. They are valid until done is called.
func (st *stages) seal(segment *layout.Segment) (buf []byte, crcs []uint32, done func()) {
	changes := segment.Staged()
	if len(changes) == 0 {
		return nil, nil, nil
	}
	st.mu.Lock()
	defer st.mu.Unlock()
	s := st.all[st.nameOf(changes[0].Staged.Stage)]
	if s == nil { // a rollback has abandoned it
		return nil, nil, nil
	}
	st.end(s)
	staged := 0
	for _, c := range changes {
		if int(c.Staged.Block) != st.sizes.front+staged {
			return nil, nil, nil
		}
		staged += int(c.Blocks)
	}
	// The segment's other blocks would overwrite a piece that a later segment needs.
	if s.write == nil || staged != s.blocks || !st.sizes.hasFrontOf(staged+loggedBlocks(segment)) {
		return nil, nil, nil
	}
	s.users++
	return s.buf, s.crcs[:staged], func() { st.leave(s, true) }
}

// loggedBlocks returns how many of a segment's blocks are in the log.
func loggedBlocks(s *layout.Segment) (n int) {
	s.Pieces(func(_, blocks uint64, at layout.LogRef) bool {
		if !at.Zero && !at.Staged {
			n += int(blocks)
		}
		return true
	})
	return n
}

func (st *stages) nameOf(n format.Number) format.Name {
	return format.Name{Volume: st.upload.id, Kind: format.KindStage, Number: n}
}

// end has a stage take no more pieces. The caller holds st.mu.
func (st *stages) end(s *stage) {
	if st.open == s {
		st.open = nil
	}
}

// leave ends a use of a stage. A use that has failed ends the stage.
func (st *stages) leave(s *stage, ok bool) {
	st.mu.Lock()
	defer st.mu.Unlock()
	if s.users--; !ok {
		st.end(s)
	}
	st.dropIfCovered(s)
}

// cover is called when a head is committed that has the records below an LSN. It returns the bytes of their staged writes.
func (st *stages) cover(upto uint64) (bytes uint64) {
	st.mu.Lock()
	defer st.mu.Unlock()
	bytes = st.bytesFrom(st.covered) - st.bytesFrom(max(st.covered, upto))
	st.covered = max(st.covered, upto)
	for _, s := range st.all {
		st.dropIfCovered(s)
	}
	return bytes
}

// dropIfCovered forgets a stage that nothing needs any more. The caller holds st.mu.
func (st *stages) dropIfCovered(s *stage) {
	if s.users > 0 || s.end > st.covered {
		return
	}
	st.end(s)
	for _, lsn := range s.records {
		delete(st.data, lsn)
	}
	delete(st.all, s.name)
	s.release()
	st.dropped = append(st.dropped, s.name)
	st.wakeup.Notify()
}

// deleteDropped deletes stages until the volume ends. A copy that misses a deletion is swept.
func (st *stages) deleteDropped() {
	for {
		select {
		case <-st.wakeup:
		case <-st.life.ctx.Done():
			return
		}
		st.mu.RLock()
		some := st.dropped
		st.mu.RUnlock()
		for _, n := range some {
			if err := objects.Remove(st.life.ctx, st.upload.store.backend, n.String()); err != nil {
				st.life.logger.Debug("delete a stage", "object", n, "err", err)
			}
		}
		st.mu.Lock()
		st.dropped = st.dropped[len(some):]
		close(st.deleted)
		st.deleted = make(chan struct{})
		st.mu.Unlock()
	}
}

// awaitDeleted returns when no stage is left, or after deleteTime.
func (st *stages) awaitDeleted(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, deleteTime)
	defer cancel()
	for ctx.Err() == nil {
		st.mu.RLock()
		left, deleted := len(st.all)+len(st.dropped), st.deleted
		st.mu.RUnlock()
		if left == 0 {
			return
		}
		select {
		case <-deleted:
		case <-ctx.Done():
		}
	}
}

// needed returns the stages that records name, and a function that is true for each stage that is or will be in use.
func (st *stages) needed() (named []format.Name, keeps func(format.Name) bool) {
	st.mu.RLock()
	defer st.mu.RUnlock()
	for n, s := range st.all {
		if len(s.records) > 0 {
			named = append(named, n)
		}
	}
	used, newest := slices.Collect(maps.Keys(st.all)), st.number
	return named, func(n format.Name) bool {
		return slices.Contains(used, n) || n.Term == st.upload.term && n.Number.Number > newest
	}
}

// mend implements needs.Set.MendStage.
func (st *stages) mend(n format.Name, b []byte) []byte {
	st.mu.RLock()
	defer st.mu.RUnlock()
	s := st.all[n]
	if s == nil {
		return b
	}
	for _, lsn := range s.records {
		data := st.data[lsn]
		b = append(b, make([]byte, max(0, data.first*block+len(data.bytes)-len(b)))...)
		copy(b[data.first*block:], data.bytes)
	}
	return b
}

// unstored returns the bytes of the staged writes that no head covers.
func (st *stages) unstored() uint64 {
	st.mu.RLock()
	defer st.mu.RUnlock()
	return st.bytesFrom(st.covered)
}

// bytesFrom returns the bytes of the staged writes from an LSN on. The caller holds st.mu.
func (st *stages) bytesFrom(from uint64) (n uint64) {
	for lsn, data := range st.data {
		if lsn >= from {
			n += uint64(len(data.bytes))
		}
	}
	return n
}
