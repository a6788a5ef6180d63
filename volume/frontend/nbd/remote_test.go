package nbd

import (
	"bytes"
	"context"
	"encoding/binary"
	"sync/atomic"
	"testing"

	"github.com/gravenio/graven/internal/network/nbdwire"
	"github.com/gravenio/graven/volume/internal/fastread"
)

// batching is a disk whose batches do the reads at odd offsets.
type batching struct {
	*fetching
	batched atomic.Int64
}

func (b *batching) TryReads(ctx context.Context, reads []fastread.Read, m fastread.Means) {
	if !m.Trip {
		reads[0].State = fastread.Remote
		return
	}
	fastread.Try(ctx, b.fetching, reads, m)
	if len(reads) == maxRemote {
		b.batched.Add(1)
	}
}

// A read that its batch leaves undone is repeated, and delays no other request.
func TestRemoteReads(t *testing.T) {
	t.Parallel()
	disk := &batching{fetching: newFetching()}
	if wantNoneToWait(t, disk, disk.goOn); disk.batched.Load() < maxBegun/maxRemote {
		t.Errorf("%d full batches", disk.batched.Load())
	}
}

// lending is a disk that lends all but the first byte of a read, and wipes what is returned.
type lending struct {
	memory
	returned chan struct{}
}

func (l *lending) Lend(_ context.Context, p []byte, off uint64) (*fastread.Loan, error) {
	own := bytes.Clone(l.b[off:][:len(p)])
	p[0] = own[0]
	return &fastread.Loan{Pieces: [][]byte{p[:1], own[1:]}, Return: func() { clear(own); l.returned <- struct{}{} }}, nil
}

func TestLoansAreSentAndReturned(t *testing.T) {
	t.Parallel()
	const n = 4 * sendBuffer
	disk := &lending{memory{b: bytes.Repeat([]byte{1, 2, 3}, n)}, make(chan struct{}, 1)}
	path := served(t, disk)
	c := dial(t, path)
	c.choose()
	c.request(0, nbdwire.CmdRead, 1, 5, n, nil)
	if c.wantReply(1, OK); !bytes.Equal(c.read(n), disk.b[5:][:n]) {
		t.Error("wrong bytes")
	}
	<-disk.returned

	c = dial(t, path)
	c.option(nbdwire.OptStructured, nil)
	c.answer(nbdwire.OptStructured)
	c.choose()
	c.request(0, nbdwire.CmdRead, 2, 7, n, nil)
	c.wantChunk(2, nbdwire.ChunkData, append(binary.BigEndian.AppendUint64(nil, 7), disk.b[7:][:n]...))
	<-disk.returned

	c.request(0, nbdwire.CmdRead, 3, 0, n, nil)
	c.read(nbdwire.ChunkSize)
	_ = c.Close() // within the reply
	<-disk.returned
}
