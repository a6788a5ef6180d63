package relay

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"

	"github.com/gravenio/graven/internal/network/pinnedtls"
)

const maxIdle = 64 // connections that wait for the next read

// Client reads from a server. Make it with NewClient.
type Client struct {
	url       string
	transport *http.Transport
}

// NewClient returns a client of the server that has a key, at HOST:PORT.
func NewClient(address, key string, own tls.Certificate) *Client {
	config := pinnedtls.Config(key, "another program than the volume's gateway listens there", own)
	return &Client{url: "https://" + address, transport: &http.Transport{
		DialContext: (&net.Dialer{Timeout: dialTime}).DialContext, TLSClientConfig: config, TLSHandshakeTimeout: dialTime,
		DisableCompression: true, MaxIdleConnsPerHost: maxIdle, MaxConnsPerHost: maxIdle, IdleConnTimeout: idleTime,
	}}
}

// Read fills p with up to 32 MiB of the disk. It waits as long as the server does.
func (c *Client) Read(ctx context.Context, p []byte, off uint64) error {
	if len(p) == 0 {
		return nil
	}
	rsp, err := c.get(ctx, path, off, uint64(len(p)))
	if err != nil {
		return err
	}
	defer rsp.Body.Close()
	if rsp.StatusCode == http.StatusPartialContent && rsp.ContentLength == int64(len(p)) {
		_, err = io.ReadFull(rsp.Body, p)
		return err
	}
	b, _ := io.ReadAll(io.LimitReader(rsp.Body, maxText)) // the status says enough
	return refusal(rsp.StatusCode, b)
}

func (c *Client) get(ctx context.Context, path string, off, n uint64) (*http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, c.url+path, nil)
	if err != nil {
		return nil, err
	}
	r.Header.Set("Range", fmt.Sprintf("bytes=%d-%d", off, off+n-1))
	return c.transport.RoundTrip(r)
}

func refusal(status int, body []byte) error {
	text := strings.TrimSpace(string(body[:min(len(body), maxText)]))
	if status == http.StatusUnprocessableEntity {
		return fmt.Errorf("%w: the other gateway says %q", ErrUnreadable, text)
	}
	return fmt.Errorf("status %d: %q", status, text)
}

// Close closes the connections, once their reads have ended.
func (c *Client) Close() { c.transport.CloseIdleConnections() }
