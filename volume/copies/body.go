package copies

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/tls"
	"io"
	"net"
	"sync"
)

// Package http copies a request's body in pieces of 32 KiB, and TLS writes each 16 KiB by itself. Each such
// write wakes the agent. The connections here send a body that is in memory with few system calls instead.

// memoryBody is a body that the connections recognize. The transport would hand them an io.NopCloser still wrapped.
type memoryBody struct{ *bytes.Reader }

// Close implements io.Closer.
func (memoryBody) Close() error { return nil }

// bodyOf returns a reader as a request's body.
func bodyOf(r io.Reader) io.ReadCloser {
	if b, ok := r.(*bytes.Reader); ok {
		return memoryBody{b}
	}
	return io.NopCloser(r)
}

// inMemory returns the body that a transport wants to send, unless a pace or a stream supplies its bytes.
func inMemory(r io.Reader) (*bytes.Reader, bool) {
	if l, ok := r.(*io.LimitedReader); ok {
		if b, ok := l.R.(memoryBody); ok && int64(b.Len()) <= l.N {
			return b.Reader, true
		}
	}
	return nil, false
}

// ReadFrom implements io.ReaderFrom.
func (c *patient) ReadFrom(r io.Reader) (int64, error) {
	if b, ok := inMemory(r); ok {
		return b.WriteTo(c)
	}
	return io.Copy(struct{ io.Writer }{c}, r)
}

// tlsConn is a TLS connection.
type tlsConn struct {
	*tls.Conn
	wire *batching
}

// ReadFrom implements io.ReaderFrom.
func (c tlsConn) ReadFrom(r io.Reader) (int64, error) {
	b, ok := inMemory(r)
	if !ok {
		return io.Copy(c.Conn, r)
	}
	c.wire.hold()
	n, err := b.WriteTo(c.Conn)
	return n, cmp.Or(err, c.wire.release())
}

// batching is the connection below TLS. It collects writes between hold and release.
type batching struct {
	net.Conn
	batches *sync.Pool // of a transport: few of its connections send a body at a time

	mu    sync.Mutex // TLS also writes while it reads
	batch *bufio.Writer
}

func (c *batching) hold() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.batch, _ = c.batches.Get().(*bufio.Writer); c.batch == nil {
		c.batch = bufio.NewWriterSize(nil, buffer)
	}
	c.batch.Reset(c.Conn)
}

func (c *batching) release() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	err := c.batch.Flush()
	c.batch.Reset(nil)
	c.batches.Put(c.batch)
	c.batch = nil
	return err
}

// Write implements net.Conn.
func (c *batching) Write(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.batch != nil {
		return c.batch.Write(p)
	}
	return c.Conn.Write(p)
}
