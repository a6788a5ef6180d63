package copies

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/network/rawsock"
)

const (
	dialTimeout = 5 * time.Second
	maxIdle     = 64 // connections that wait for the next request
)

// Secure returns the TLS configuration for a connection to a host. It is called for each connection.
type Secure func(host string) (*tls.Config, error)

// newTransport returns a transport whose requests end when nothing has moved for so long. A slow request goes on.
func newTransport(secure Secure, silence time.Duration) *http.Transport {
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &patient{Conn: c, socket: rawsock.Of(c), silence: silence}, nil
	}
	t := &http.Transport{
		DialContext: dial, DisableCompression: true, MaxIdleConnsPerHost: maxIdle,
		IdleConnTimeout:       silence / 2, // before the connection's own limit
		ExpectContinueTimeout: silence,
	}
	if secure != nil {
		batches := new(sync.Pool)
		t.DialTLSContext = func(ctx context.Context, network, address string) (net.Conn, error) {
			host, _, err := net.SplitHostPort(address)
			if err != nil {
				return nil, err
			}
			config, err := secure(host)
			if err != nil {
				return nil, err
			}
			plain, err := dial(ctx, network, address)
			if err != nil {
				return nil, err
			}
			wire := &batching{Conn: plain, batches: batches}
			c := tls.Client(wire, config)
			if err := c.HandshakeContext(ctx); err != nil {
				return nil, errors.Join(err, plain.Close())
			}
			return tlsConn{c, wire}, nil
		}
	}
	return t
}

// patient is a connection that fails when nothing has moved for so long.
type patient struct {
	net.Conn
	socket  io.ReadWriter // of Conn; saves a gateway the wake-ups of Go's monitor thread
	silence time.Duration
}

// Read implements net.Conn.
func (c *patient) Read(p []byte) (int, error) {
	if err := c.SetReadDeadline(time.Now().Add(c.silence)); err != nil {
		return 0, err
	}
	return c.socket.Read(p)
}

// Write implements net.Conn. While it goes on, a Read may wait for the answer.
func (c *patient) Write(p []byte) (n int, err error) {
	for err == nil && n < len(p) {
		if err = c.SetDeadline(time.Now().Add(c.silence)); err == nil {
			var some int
			some, err = c.socket.Write(p[n:min(n+buffer, len(p))])
			n += some
		}
	}
	return n, err
}
