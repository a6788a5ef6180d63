package volume

import (
	"context"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/staging"
)

const (
	// streamTime is the time in which a guest has to fill a segment with large writes to have them staged.
	// A stage that stays short is not linked, and its writes have waited for the store in vain.
	streamTime = time.Second
	// stageTimeout is how long a guest waits for a late copy.
	stageTimeout = time.Second
	// stagePause is how long writes take the log after a piece has failed.
	stagePause = 10 * time.Second
	// maxSending bounds the pieces on their way, each of which takes a connection to every copy.
	maxSending = 16
)

// stageSizes are in blocks. The comments have their values for segments of 8 MiB.
type stageSizes struct {
	segment  int // 8 MiB
	front    int // 8 KiB: the place of the first block in a stage
	capacity int // 7 MiB: the rest of the segment is for the small writes that arrive while the last pieces are on their way
	least    int // 256 KiB: of a staged write; for a shorter one, the further request and sync cost more than they save
	piece    int // 2 MiB: longer writes are split
}

func stageSizesFor(segment int) stageSizes {
	return stageSizes{segment: segment, front: frontBlocks(segment), capacity: segment - segment/8, least: max(2, segment/32), piece: max(2, segment/4)}
}

func frontBlocks(blocks int) int {
	return format.FrontSize(format.Version2, format.KindSegment, blocks) / block
}

// hasFrontOf reports whether a segment of so many blocks has them where a stage has.
func (z *stageSizes) hasFrontOf(blocks int) bool { return frontBlocks(blocks) == z.front }

// stream finds out whether large writes are frequent enough for stages.
type stream struct {
	mu      sync.Mutex
	blocks  int       // of large writes since begun
	begun   time.Time // of the count
	until   time.Time // writes are staged before this time
	paused  time.Time // but not before this time
	warning rate.Sometimes
}

// note counts a large write.
func (s *stream) note(blocks, enough int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	if now.Sub(s.begun) > streamTime {
		s.blocks, s.begun = 0, now
	}
	if s.blocks += blocks; s.blocks >= enough {
		s.blocks, s.begun, s.until = 0, now, now.Add(streamTime)
	}
}

func (s *stream) isOn() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	return now.Before(s.until) && !now.Before(s.paused)
}

func (s *stream) pause(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.paused = time.Now().Add(d)
}

// piece is a staged write on its way.
type piece struct {
	format.Staged
	stage  *stage
	data   []byte          // in the stage's buffer
	before <-chan struct{} // done of the piece before; nil for the first
	done   chan struct{}   // closed when the piece has its record, or will get none
}

// stageWrites is appendWrites for a write that may be staged.
func (v *Volume) stageWrites(r *request, p []byte, off uint64) (last Ticket, err error) {
	for len(p) > 0 && err == nil {
		n := min(len(p), v.stages.sizes.piece*block)
		if v.stages.store == nil {
			n = len(p)
		}
		if last, err = v.stageWrite(r, p[:n], off); last == nil && err == nil {
			last, err = v.appendWrites(r, p[:n], off, nil)
		}
		p, off = p[n:], off+uint64(n)
	}
	return last, err
}

// stageWrite stores a write in a stage, and appends its record. It returns neither a ticket nor an error if the log
// has to take the data.
func (v *Volume) stageWrite(r *request, p []byte, off uint64) (t Ticket, err error) {
	st := &v.stages
	if !st.wants(len(p)) {
		return nil, nil
	}
	begun := time.Now()
	select {
	case st.sending <- struct{}{}:
		defer func() { <-st.sending }()
	case <-r.Done():
		return nil, context.Cause(r)
	}
	if !st.wants(len(p)) { // a piece has failed meanwhile
		return nil, nil
	}
	if r.piece = st.allot(len(p) / block); r.piece == nil {
		return nil, nil
	}
	defer func() {
		st.leave(r.piece.stage, t != nil)
		close(r.piece.done)
	}()
	v.keys.sealTo(r.piece.data, p, off)
	ok := st.send(r, r.piece)
	if r.measure(stored, begun); !ok {
		return nil, nil
	}
	if r.piece.before != nil { // a stage becomes a segment only if its records are in order
		select {
		case <-r.piece.before:
		case <-r.Done():
			return nil, context.Cause(r)
		}
	}
	if t, err = v.append(r, format.Change{Op: format.OpStaged, Offset: off, Length: uint32(len(p))}, r.piece.Encode(), nil); err == nil {
		st.stream.note(len(p)/block, st.sizes.segment)
		st.written.Add(uint64(len(p)))
	}
	return t, err
}

// wants reports whether a write of so many bytes may be staged now.
func (st *stages) wants(bytes int) bool {
	return st.store != nil && bytes >= st.sizes.least*block && st.stream.isOn()
}

// logged counts a write whose data are in the log.
func (st *stages) logged(bytes int) {
	if st.store == nil {
		return
	}
	if st.ordinary.Add(int64(bytes / block)); bytes >= st.sizes.least*block {
		st.stream.note(bytes/block, st.sizes.segment)
	}
}

// allot returns the next piece, or nil if there is no stage for it.
func (st *stages) allot(blocks int) *piece {
	st.mu.Lock()
	defer st.mu.Unlock()
	s := st.open
	if s == nil || s.blocks+blocks+int(st.ordinary.Load()-s.ordinary) > st.sizes.capacity {
		if s = st.next(); s == nil {
			return nil
		}
	}
	p := &piece{
		Staged: format.Staged{Stage: s.name.Number, Block: uint32(st.sizes.front + s.blocks)},
		stage:  s, data: s.buf[(frontBlocks(format.MaxBlocks)+s.blocks)*block:][:blocks*block], before: st.last, done: make(chan struct{}),
	}
	s.blocks, s.users, st.last = s.blocks+blocks, s.users+1, p.done
	return p
}

// next begins a stage, or returns nil. The caller holds st.mu.
func (st *stages) next() *stage {
	if st.open = nil; len(st.all) >= st.allowance.Load().stages {
		return nil
	}
	name := st.upload.name(format.KindStage, st.number+1)
	write := st.store.NewStage(name, st.sizes.front+st.sizes.capacity)
	if write == nil {
		st.stream.pause(streamTime)
		return nil
	}
	buf, release := st.upload.buffers.get(st.sizes.segment)
	st.open = &stage{name: name, write: write, buf: buf[:cap(buf)], crcs: make([]uint32, st.sizes.capacity), release: release, ordinary: st.ordinary.Load()}
	st.all[name], st.number = st.open, st.number+1
	return st.open
}

// send stores a piece, and reports whether a record may name it.
func (st *stages) send(r *request, p *piece) bool {
	p.CRCs = format.BlockCRCs(p.stage.crcs[int(p.Block)-st.sizes.front:][:0], p.data)
	ctx, cancel := context.WithTimeout(r.Context, stageTimeout)
	defer cancel()
	err := p.stage.write(ctx, staging.Piece{Block: int(p.Block), Data: p.data, Sum: format.SumOfBlocks(p.CRCs)})
	if err != nil && r.Err() == nil {
		st.stream.pause(stagePause)
		st.stream.warning.Do(func() { st.life.logger.Info("large writes go through the log for a while", "err", err) })
	}
	return err == nil
}
