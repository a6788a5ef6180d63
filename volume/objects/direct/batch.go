package direct

import (
	"sync"
	"time"

	"github.com/gravenio/graven/internal/files/aio"
)

const (
	// MaxQueued is the length of the longest read of a Batch, in bytes.
	MaxQueued = 16 << 10
	// patience is after how long a read is given up.
	patience = 2 * time.Second
)

// Batch is reads that begin with one system call. The zero value is ready.
type Batch struct {
	// Flusher, unless nil, is called after the reads that succeed together, on the goroutine that has ended them.
	Flusher aio.Flusher

	reads []*read
	ops   []*aio.Op
}

// read is a read with its buffer.
type read struct {
	op    aio.Op
	timer *time.Timer // whoever stops it, or else its function, ends the read
	disk  *Disk
	p     []byte
	then  func(ok bool)
}

// spare has the reads that are not in use. The variable is read-only.
var spare = new(sync.Pool)

func newRead() *read {
	r, ok := spare.Get().(*read)
	if !ok {
		r = &read{op: aio.Op{Buf: aio.Aligned(MaxQueued)}}
		r.op.Done, r.timer = r.complete, time.AfterFunc(time.Hour, r.giveUp)
	}
	return r
}

// Add adds a read, for which the file's CanQueue must be true. After Submit has been called, then is called once, from
// any goroutine. It must not block. With ok, p has the bytes; otherwise p is unchanged.
func (b *Batch) Add(f *File, off int64, p []byte, then func(ok bool)) {
	r := newRead()
	r.disk, r.p, r.then = f.disk, p, then
	r.op.File, r.op.Buf, r.op.Off, r.op.Prompt, r.op.Flusher = f.File, r.op.Buf[:len(p)], off, f.prompt, b.Flusher
	b.reads, b.ops = append(b.reads, r), append(b.ops, &r.op)
}

// Len returns the number of reads that wait for Submit.
func (b *Batch) Len() int { return len(b.reads) }

// Submit begins the reads, and leaves the batch empty.
func (b *Batch) Submit() {
	for _, r := range b.reads {
		r.timer.Reset(patience)
	}
	submit(b.ops)
	clear(b.reads)
	clear(b.ops)
	b.reads, b.ops = b.reads[:0], b.ops[:0]
}

// submit begins operations, and completes those that are refused.
func submit(ops []*aio.Op) {
	for i := 0; i < len(ops); i++ {
		begun, err := aio.Submit(ops[i:]...)
		if i += begun; err != nil {
			ops[i].Done(0, err)
		}
	}
}

func (r *read) complete(n int, err error) {
	r.disk.noteResult(err)
	if !r.timer.Stop() {
		r.disk.overdue.Add(-1)
		return // giveUp may still use r
	}
	ok, then := err == nil && n == len(r.p), r.then
	if ok {
		copy(r.p, r.op.Buf)
	}
	r.disk, r.p, r.then, r.op.File, r.op.Flusher = nil, nil, nil, nil, nil
	spare.Put(r)
	then(ok)
}

func (r *read) giveUp() {
	r.disk.overdue.Add(1)
	r.then(false)
}
