package nbd

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"sync"

	"github.com/gravenio/graven/internal/network/nbdwire"
)

// Link is a connection to a disk that is ready for requests, which get simple replies. That is what Linux expects.
type Link struct {
	net.Conn
	Size  uint64 // of the disk, in bytes
	Flags uint16 // of the export, without those for FLUSH and FUA, which this package's server does not need
}

// NewLink asks the server at the other end of a connection for a disk. It closes the connection if it fails.
func NewLink(ctx context.Context, conn net.Conn, export string) (*Link, error) {
	c, l := &Client{net: conn}, &Link{Conn: conn}
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	err := c.greet()
	if err == nil {
		l.Flags, err = c.choose(export)
	}
	if !stop() {
		err = context.Cause(ctx)
	}
	if err != nil {
		_ = conn.Close()
		return nil, err
	}
	l.Size, l.Flags = c.size, l.Flags&^(nbdwire.FlagSendFlush|nbdwire.FlagSendFUA)
	return l, nil
}

// Command is what a Request asks for.
type Command uint16

// The commands of a [Forwarder].
const (
	Read        Command = nbdwire.CmdRead
	Write       Command = nbdwire.CmdWrite
	Flush       Command = nbdwire.CmdFlush
	Trim        Command = nbdwire.CmdTrim
	WriteZeroes Command = nbdwire.CmdWriteZeroes
)

// Request is a request for a [Forwarder].
type Request struct {
	Tag     uint64 // no other request has it until this one is done
	Command Command
	Off     uint64
	Length  uint32
	Data    []byte // to be written, or to be filled
}

// Forwarder passes requests on to a server, and repeats those without an answer at the next one.
type Forwarder struct {
	// Done is called once for each request. It must not block.
	Done func(r Request, code Code)

	sending sync.Mutex
	link    *Link // guarded by sending

	mu      sync.Mutex
	pending map[uint64]Request
	failed  bool
}

// Send passes requests on. It waits while a server does not read them, but not while there is none.
func (f *Forwarder) Send(requests []Request) {
	f.sending.Lock()
	defer f.sending.Unlock()
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.pending == nil {
		f.pending = map[uint64]Request{}
	}
	for _, r := range requests {
		f.pending[r.Tag] = r
	}
	if f.failed {
		f.failPending()
	} else if f.link != nil {
		f.mu.Unlock()
		f.link.write(requests)
		f.mu.Lock()
	}
}

// Run uses the link, and then one after another from next. When next fails, Run returns its error, and all requests fail with ErrIO from then on.
// When ctx ends, requests stay without an answer.
func (f *Forwarder) Run(ctx context.Context, l *Link, next func(context.Context) (*Link, error)) (err error) {
	for err == nil {
		f.use(ctx, l)
		l, err = next(ctx)
	}
	if ctx.Err() == nil {
		f.Fail()
	}
	return err
}

// Fail has all requests fail with ErrIO from now on. Call it only while Run does not run.
func (f *Forwarder) Fail() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.failed = true
	f.failPending()
}

func (f *Forwarder) failPending() {
	for _, r := range f.pending {
		f.Done(r, ErrIO)
	}
	clear(f.pending)
}

// use returns when the link has ended.
func (f *Forwarder) use(ctx context.Context, l *Link) {
	defer context.AfterFunc(ctx, func() { _ = l.Close() })()
	var repeating sync.WaitGroup
	repeating.Go(func() { // beside the reading: a server whose answers nobody takes stops to read
		f.sending.Lock()
		defer f.sending.Unlock()
		f.mu.Lock()
		again := slices.Collect(maps.Values(f.pending))
		f.mu.Unlock()
		f.link = l
		l.write(again)
	})
	for in := bufio.NewReaderSize(l, 128<<10); f.take(in) == nil; {
		continue
	}
	_ = l.Close()
	repeating.Wait()
}

// take reads one answer.
func (f *Forwarder) take(in *bufio.Reader) error {
	head, err := in.Peek(nbdwire.ReplySize)
	if err != nil {
		return err
	}
	code := Code(binary.BigEndian.Uint32(head[4:]))
	f.mu.Lock()
	r, ok := f.pending[binary.BigEndian.Uint64(head[8:])]
	f.mu.Unlock()
	if !ok || binary.BigEndian.Uint32(head) != nbdwire.MagicReply {
		return fmt.Errorf("the NBD server answers with %x", head)
	}
	_, err = in.Discard(nbdwire.ReplySize)
	if r.Command == Read && code == OK {
		_, cut := io.ReadFull(in, r.Data)
		err = errors.Join(err, cut)
	}
	if err != nil {
		return err
	}
	f.mu.Lock()
	delete(f.pending, r.Tag)
	f.mu.Unlock()
	f.Done(r, code)
	return nil
}

// write sends requests. If that fails, it closes the link, so that they are repeated.
func (l *Link) write(requests []Request) {
	heads, all := make([]byte, 0, len(requests)*nbdwire.RequestSize), make(net.Buffers, 0, 2*len(requests))
	for _, r := range requests {
		heads = appendRequest(heads, uint16(r.Command), r.Tag, r.Off, r.Length)
		if all = append(all, heads[len(heads)-nbdwire.RequestSize:]); r.Command == Write {
			all = append(all, r.Data)
		}
	}
	if _, err := all.WriteTo(l.Conn); err != nil {
		_ = l.Close()
	}
}
