package copies

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
)

// countedWrites counts the writes to a socket.
type countedWrites struct {
	io.ReadWriter
	n *atomic.Int32
}

func (c countedWrites) Write(p []byte) (int, error) {
	c.n.Add(1)
	return c.ReadWriter.Write(p)
}

func TestBodyTakesFewWrites(t *testing.T) {
	t.Parallel()
	body := bytes.Repeat([]byte("0123456789abcde"), 1<<16)
	s := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if got, err := io.ReadAll(r.Body); err != nil || !bytes.Equal(got, body) {
			t.Errorf("%d bytes have arrived, and differ: %v", len(got), err)
		}
	}))
	defer s.Close()
	c := NewClient(ClientOptions{Address: s.Listener.Addr().String()})
	defer c.Close()
	var writes atomic.Int32
	transport := c.transport.(*http.Transport)
	dial := transport.DialContext
	transport.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if p, ok := conn.(*patient); ok {
			p.socket = countedWrites{p.socket, &writes}
		}
		return conn, err
	}
	if err := c.change(t.Context(), http.MethodPut, "object", body, nil); err != nil {
		t.Fatal(err)
	}
	if n, most := int(writes.Load()), 2+len(body)/buffer; n == 0 || n > most {
		t.Errorf("%d writes, want at most %d", n, most)
	}
}
