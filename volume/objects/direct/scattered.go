package direct

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/internal/files/aio"
)

// # Scattered reads
//
// After random writes, a window of a sequential reader has a short range for each few blocks, in many objects. The
// kernel's read-ahead in these objects reads up to 2.6 bytes for each that is used. So the ranges go to the disk as
// they are, many in one *call*.
//
// A process has few calls in flight. Together they leave room in its AIO context for small reads and for a pool's sync,
// and they keep the disk's queue short for those.

const (
	callReads = 48
	callBytes = 512 << 10
	maxCalls  = 3

	// MaxScattered is the length of the longest range of [ReadScattered], in bytes.
	MaxScattered = 128<<10 - aio.Unit

	// A disk *seeks* if so many full calls in a row have taken callReads times seekTime; one stall delays fewer. The
	// kernel's read-ahead saves such a disk seeks, so it gets no scattered reads for seekPause.
	seekCalls, seekTime, seekPause = 2 * maxCalls, time.Millisecond, time.Minute
)

// What all disks of the process share. The variables are read-only.
var (
	calls       = make(chan struct{}, maxCalls)
	callBuffers = &aio.Pool{Size: callBytes}
)

// Range is a part of a file that [ReadScattered] reads.
type Range struct {
	File *File
	Off  int64
	P    []byte // is unchanged unless Done is called
	Done func()
}

// CanScatter reports whether [ReadScattered] can read a range at present.
func (f *File) CanScatter(off int64, n int) bool {
	return n <= MaxScattered && f.canBegin(off, n) && !f.disk.seeks.isPaused()
}

// ReadScattered reads ranges of one disk, for which CanScatter is true. It gives up when ctx ends or the disk hangs.
func ReadScattered(ctx context.Context, ranges []Range) {
	for len(ranges) > 0 {
		n, size := 0, 0
		for ; n < min(len(ranges), callReads) && size+len(ranges[n].P) <= callBytes; n++ {
			size += len(ranges[n].P)
		}
		select {
		case calls <- struct{}{}:
		case <-ctx.Done():
			return
		}
		if !readCall(ctx, ranges[:n], n == callReads || n < len(ranges)) {
			return
		}
		ranges = ranges[n:]
	}
}

// call is reads that begin together. The kernel writes only to its buffer, which the operations keep until they end.
type call struct {
	disk   *Disk
	begun  time.Time
	isFull bool // of reads or of bytes
	buffer *aio.Buffer
	ops    []aio.Op
	isRead []bool
	left   atomic.Int32
	timer  *time.Timer // whoever stops it, or else its function, ends the call
	ended  chan bool   // gets whether all operations have completed
}

// readCall makes a call, for which the caller has taken a place in calls. It reports whether the call has completed.
func readCall(ctx context.Context, ranges []Range, isFull bool) bool {
	disk := ranges[0].File.disk
	if disk.Hangs() {
		<-calls
		return false
	}
	c := &call{
		disk: disk, begun: time.Now(), isFull: isFull, buffer: callBuffers.Get(),
		ops: make([]aio.Op, len(ranges)), isRead: make([]bool, len(ranges)), ended: make(chan bool, 1),
	}
	c.begin(ranges)
	select {
	case isComplete := <-c.ended:
		if !isComplete {
			return false
		}
	case <-ctx.Done():
		return false
	}

	for i, r := range ranges {
		if c.isRead[i] {
			copy(r.P, c.ops[i].Buf)
			r.Done()
		}
	}
	callBuffers.Put(c.buffer)
	return true
}

func (c *call) begin(ranges []Range) {
	ops, room := make([]*aio.Op, len(ranges)), c.buffer.Bytes
	for i, r := range ranges {
		size := len(r.P)
		c.ops[i] = aio.Op{File: r.File.File, Off: r.Off, Buf: room[:size], Done: func(n int, err error) {
			c.disk.noteResult(err)
			c.isRead[i] = err == nil && n == size
			c.complete()
		}}
		ops[i], room = &c.ops[i], room[size:]
	}
	c.left.Store(int32(len(ops)))
	c.timer = time.AfterFunc(patience, c.giveUp)
	submit(ops)
}

func (c *call) complete() {
	switch {
	case c.left.Add(-1) > 0:
	case c.timer.Stop():
		c.end(true)
	default:
		c.disk.overdue.Add(-1)
	}
}

// giveUp frees the call's place, so that a disk that hangs does not stop the others.
func (c *call) giveUp() {
	c.disk.overdue.Add(1)
	c.end(false)
}

// end also counts a call that was given up or cancelled, as those of the slowest disks are.
func (c *call) end(isComplete bool) {
	if c.isFull {
		c.disk.seeks.note(time.Since(c.begun) >= callReads*seekTime)
	}
	<-calls
	c.ended <- isComplete
}

// seeking finds out whether a disk seeks. The zero value says that it does not.
type seeking struct {
	slowCalls atomic.Int32
	since     atomic.Pointer[time.Time]
}

func (s *seeking) note(isSlow bool) {
	if !isSlow {
		s.slowCalls.Store(0)
	} else if s.slowCalls.Add(1) >= seekCalls {
		s.since.Store(new(time.Now()))
	}
}

func (s *seeking) isPaused() bool {
	since := s.since.Load()
	return since != nil && time.Since(*since) < seekPause
}
