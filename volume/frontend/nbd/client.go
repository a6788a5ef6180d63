package nbd

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"

	"github.com/gravenio/graven/internal/network/nbdwire"
)

// Client reads an export of a server. Its methods may be called from many goroutines, whose requests run concurrently. When the context of a
// request ends before its answer comes, the whole connection does.
type Client struct {
	net      net.Conn
	size     uint64
	contexts map[string]uint32 // the IDs of those that were chosen
	received sync.WaitGroup

	sending sync.Mutex

	mu      sync.Mutex
	running map[uint64]*call // by cookie
	last    uint64           // cookie
	why     error            // the connection has ended
}

// call is a request that is not answered yet. The receiver uses it until done is closed.
type call struct {
	data    []byte // to be read
	off     uint64 // of the data
	context uint32 // whose states are asked for
	parts   []byte // and these
	err     error
	done    chan struct{}
}

const (
	maxAsked = 1 << 30 // bytes of the range of a BLOCK_STATUS
	maxChunk = 1 << 20 // bytes of a chunk that has no data
)

// Connect asks the server at the other end of a connection for an export, and for an older snapshot with which the export is compared; "" for
// none. The client owns the connection, also if it fails.
func Connect(ctx context.Context, conn net.Conn, export, older string) (*Client, error) {
	c := &Client{net: conn, running: map[uint64]*call{}}
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	err := c.negotiate(export, older)
	if !stop() {
		err = context.Cause(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	c.received.Go(c.receive)
	return c, nil
}

// Close ends the connection.
func (c *Client) Close() {
	c.end(net.ErrClosed)
	c.received.Wait()
}

// Size returns the size of the export in bytes.
func (c *Client) Size() uint64 { return c.size }

// Read fills p, which has up to [MaxPayload] bytes, with the export's content from an offset on.
func (c *Client) Read(ctx context.Context, p []byte, off uint64) error {
	return c.do(ctx, nbdwire.CmdRead, off, uint32(len(p)), &call{data: p, off: off})
}

// Allocation tells which parts of a range hold data: it calls f for one after another, until f returns false. It may end before the range
// does, but not before the first part.
func (c *Client) Allocation(ctx context.Context, off, n uint64, f func(n uint64, hole bool) bool) error {
	return c.states(ctx, contextName, nbdwire.StateZero, off, n, f)
}

// Changes is like Allocation, and tells which parts may differ from the older snapshot that the client has connected with.
func (c *Client) Changes(ctx context.Context, older string, off, n uint64, f func(n uint64, changed bool) bool) error {
	return c.states(ctx, changesContext+older, nbdwire.StateDirty, off, n, f)
}

// states calls f for parts in a context, with whether they have a flag.
func (c *Client) states(ctx context.Context, name string, flag uint32, off, n uint64, f func(n uint64, is bool) bool) error {
	id, ok := c.contexts[name]
	if !ok {
		return fmt.Errorf("%w %s", ErrNoContext, name)
	}
	n = min(n, maxAsked)
	asked := &call{context: id}
	if err := c.do(ctx, nbdwire.CmdBlockStatus, off, uint32(n), asked); err != nil {
		return err
	}
	for b := asked.parts; len(b) > 0 && n > 0; b = b[8:] {
		length := min(uint64(binary.BigEndian.Uint32(b)), n) // the last part may reach beyond the range
		if length == 0 {
			return errors.New("the NBD server describes an empty part")
		}
		if n -= length; !f(length, binary.BigEndian.Uint32(b[4:])&flag != 0) {
			return nil
		}
	}
	return nil
}

// do sends a request and waits for its answer.
func (c *Client) do(ctx context.Context, command uint16, off uint64, n uint32, asked *call) error {
	asked.done = make(chan struct{})
	c.mu.Lock()
	if c.why != nil {
		defer c.mu.Unlock()
		return c.why
	}
	c.last++
	cookie := c.last
	c.running[cookie] = asked
	c.mu.Unlock()
	if err := c.send(command, cookie, off, n); err != nil {
		c.end(err)
	}
	select {
	case <-asked.done:
	case <-ctx.Done():
		c.end(context.Cause(ctx))
		<-asked.done // the receiver may be writing to the caller's buffer
	}
	return asked.err
}

func appendRequest(b []byte, command uint16, cookie, off uint64, n uint32) []byte {
	b = binary.BigEndian.AppendUint32(b, nbdwire.MagicRequest)
	b = binary.BigEndian.AppendUint16(append(b, 0, 0), command)
	b = binary.BigEndian.AppendUint64(b, cookie)
	b = binary.BigEndian.AppendUint64(b, off)
	return binary.BigEndian.AppendUint32(b, n)
}

func (c *Client) send(command uint16, cookie, off uint64, n uint32) error {
	b := appendRequest(make([]byte, 0, nbdwire.RequestSize), command, cookie, off, n)
	c.sending.Lock()
	defer c.sending.Unlock()
	_, err := c.net.Write(b)
	return err
}

// end ends the connection. The receiver then ends all requests.
func (c *Client) end(why error) {
	c.mu.Lock()
	if c.why == nil {
		c.why = why
	}
	c.mu.Unlock()
	_ = c.net.Close()
}

// receive takes answers until the connection ends.
func (c *Client) receive() {
	in := newChunks(c.net)
	for {
		if err := c.take(in); err != nil {
			if errors.Is(err, io.EOF) {
				err = fmt.Errorf("the NBD server has closed the connection: %w", io.ErrUnexpectedEOF)
			}
			c.end(err)
			break
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, asked := range c.running {
		asked.err = c.why
		close(asked.done)
	}
	clear(c.running)
}
