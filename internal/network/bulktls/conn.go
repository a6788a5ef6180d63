package bulktls

import (
	"bufio"
	"cmp"
	"crypto/tls"
	"io"
	"net"
	"os"
	"sync"

	"github.com/gravenio/graven/internal/network/rawsock"
)

const batchSize = 256 << 10

// Conn is a TLS connection.
type Conn struct {
	*tls.Conn
	wire    *wire
	writing sync.Mutex
	// OnClose, unless nil, is called by each Close. Set it before the connection is shared.
	OnClose func()
}

// New returns one side of a connection: side is tls.Client or tls.Server.
func New(conn net.Conn, side func(net.Conn, *tls.Config) *tls.Conn, config *tls.Config) *Conn {
	socket := rawsock.Of(conn)
	w := &wire{Conn: conn, socket: socket, in: bufio.NewReaderSize(socket, batchSize)}
	return &Conn{Conn: side(w, config), wire: w}
}

// Read also returns the data of further records that have arrived.
func (c *Conn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.wire.buffered = true
	for more, failed := 0, err; failed == nil && n < len(p); n += more {
		more, failed = c.Conn.Read(p[n:]) // the next Read returns a real error again
	}
	c.wire.buffered = false
	return n, err
}

// Write implements io.Writer.
func (c *Conn) Write(p []byte) (int, error) {
	if err := c.WriteAll(p); err != nil {
		return 0, err
	}
	return len(p), nil
}

// WriteAll writes several buffers together. The handshake must be complete.
func (c *Conn) WriteAll(buffers ...[]byte) error {
	c.writing.Lock()
	defer c.writing.Unlock()
	err := c.wire.hold(true)
	for _, p := range buffers {
		if err == nil {
			_, err = c.Conn.Write(p)
		}
	}
	return cmp.Or(err, c.wire.hold(false))
}

// Close never waits for the peer.
func (c *Conn) Close() error {
	if c.OnClose != nil {
		c.OnClose()
	}
	return c.wire.Close()
}

// wire is the connection below TLS.
type wire struct {
	net.Conn
	socket   io.Writer
	in       *bufio.Reader
	buffered bool // reads must not wait

	mu      sync.Mutex // TLS also writes while it reads
	holding bool
	out     []byte
}

func (w *wire) Read(p []byte) (int, error) {
	if w.buffered && w.in.Buffered() == 0 {
		return 0, os.ErrDeadlineExceeded // after a timeout, TLS continues in the middle of a record
	}
	return w.in.Read(p)
}

func (w *wire) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.out = append(w.out, p...); w.holding && len(w.out) <= batchSize {
		return len(p), nil
	}
	return len(p), w.flush()
}

func (w *wire) hold(on bool) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.holding = on
	return w.flush()
}

func (w *wire) flush() (err error) {
	if len(w.out) > 0 {
		_, err = w.socket.Write(w.out)
	}
	w.out = w.out[:0]
	return err
}
