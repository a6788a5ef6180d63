package nbd

import (
	"bytes"
	"context"
	"encoding/binary"
	"os"
	"sync/atomic"
	"testing"

	"github.com/gravenio/graven/internal/files/aio/aiotest"
	"github.com/gravenio/graven/internal/network/nbdwire"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/volume/internal/fastread"
	"github.com/gravenio/graven/volume/objects/direct"
)

const (
	queuedSize   = direct.MaxQueued
	queuedBlocks = 32 // of queuedSize bytes, each of which is the block's number. The file lacks the last block.
)

// queuing is a disk that queues all reads.
type queuing struct {
	quickMemory
	file            *direct.File
	queued, fetched atomic.Int64
}

func newQueuing(t *testing.T) *queuing {
	t.Helper()
	q := &queuing{}
	for i := range queuedBlocks {
		q.b = append(q.b, bytes.Repeat([]byte{byte(i)}, queuedSize)...)
	}
	root, err := os.OpenRoot(aiotest.Dir(t))
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	if err := root.WriteFile("object", q.b[:len(q.b)-queuedSize], 0o600); err != nil {
		t.Fatal(err)
	}
	aiotest.Uncache(t, root.Name())
	if q.file, err = new(direct.Disk).Open(root, "object"); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { q.file.Close() })
	return q
}

func (q *queuing) ReadNow(ctx context.Context, p []byte, off uint64) bool {
	q.fetched.Add(1)
	return q.Read(ctx, p, off) == nil
}

func (q *queuing) TryReads(ctx context.Context, reads []fastread.Read, m fastread.Means) {
	switch r := &reads[0]; {
	case len(r.P) == queuedSize && m.Queue != nil:
		m.Queue.Add(q.file, int64(r.Off), r.P, m.Then)
		q.queued.Add(1)
		r.State = fastread.Queued
	case q.ReadNow(ctx, r.P, r.Off):
		r.State = fastread.Done
	}
}

// blockReads returns requests for so many blocks. Their cookies count from 0.
func blockReads(n uint64) []byte {
	var all bytes.Buffer
	for i := range n {
		parts := []any{
			uint32(nbdwire.MagicRequest), uint16(0), uint16(nbdwire.CmdRead), i,
			i % queuedBlocks * queuedSize, uint32(queuedSize),
		}
		for _, part := range parts {
			_ = binary.Write(&all, binary.BigEndian, part) // into memory
		}
	}
	return all.Bytes()
}

// wantBlocks takes the replies to blockReads, in any order.
func (c *client) wantBlocks(n uint64) {
	c.t.Helper()
	answered := map[uint64]bool{}
	for range n {
		head := c.read(nbdwire.ReplySize)
		cookie := binary.BigEndian.Uint64(head[8:])
		if binary.BigEndian.Uint32(head[4:]) != 0 || answered[cookie] || bytes.Count(c.read(queuedSize), []byte{byte(cookie % queuedBlocks)}) != queuedSize {
			c.t.Fatalf("a wrong reply to request %d", cookie)
		}
		answered[cookie] = true
	}
}

func chosen(t *testing.T, path string) *client {
	t.Helper()
	c := dial(t, path)
	c.choose()
	return c
}

// The read of the last block is short, and is repeated.
func TestQueuedReadsAreAnsweredBeforeDisconnect(t *testing.T) {
	t.Parallel()
	disk := newQueuing(t)
	c := chosen(t, served(t, disk))
	c.send(blockReads(maxQueued))
	c.request(0, nbdwire.CmdDisconnect, 0, 0, 0, nil)
	c.wantBlocks(maxQueued)
	c.wantEnd()
	if n := disk.queued.Load(); n != maxQueued {
		t.Errorf("%d reads were queued", n)
	}
}

func TestQueuedReadDoesNotWaitForTheDataOfAWrite(t *testing.T) {
	t.Parallel()
	c := chosen(t, served(t, newQueuing(t)))
	write := blockReads(1)
	binary.BigEndian.PutUint16(write[6:], nbdwire.CmdWrite)
	c.send(append(blockReads(1), write...))
	c.wantBlocks(1)
}

// A read that hangs delays no other reply, and is repeated when it is given up.
func TestQueuedReadHangs(t *testing.T) {
	c := chosen(t, served(t, newQueuing(t)))
	aiotest.Stall(t)
	quick := blockReads(2)[nbdwire.RequestSize:]
	binary.BigEndian.PutUint32(quick[24:], 1)
	c.send(append(quick, blockReads(1)...))
	c.wantReply(1, OK)
	c.read(1)
	c.request(0, nbdwire.CmdFlush, 2, 0, 0, nil)
	c.wantReply(2, OK)
	c.wantBlocks(1)
}

func TestClientGoesDuringQueuedReads(t *testing.T) {
	disk := newQueuing(t)
	path := served(t, disk)
	gone := chosen(t, path)
	resume := aiotest.Stall(t)
	gone.send(blockReads(queuedBlocks))
	await.Until(t, "all reads are queued", func() bool { return disk.queued.Load() == queuedBlocks })
	_ = gone.Close()
	resume()
	next := chosen(t, path)
	next.send(blockReads(queuedBlocks))
	next.wantBlocks(queuedBlocks)
}

func TestClientThatTakesNoRepliesDelaysNoOther(t *testing.T) {
	const reads = 4 * maxQueued // 8 MiB
	disk := newQueuing(t)
	path := served(t, disk)
	stalled, other := chosen(t, path), chosen(t, path)
	for i := int64(1); i <= reads && disk.fetched.Load() == 0; i++ {
		stalled.send(blockReads(uint64(i))[(i-1)*nbdwire.RequestSize:])
		await.Until(t, "the read has begun", func() bool { return disk.queued.Load()+disk.fetched.Load() == i })
		aiotest.Stall(t)() // so the completing goroutine is not blocked
	}
	sent := uint64(disk.queued.Load() + disk.fetched.Load())
	if disk.fetched.Load() == 0 {
		t.Errorf("%d reads were queued, and their replies have no limit", sent)
	}
	other.send(blockReads(queuedBlocks))
	other.wantBlocks(queuedBlocks)
	stalled.wantBlocks(sent)
}
