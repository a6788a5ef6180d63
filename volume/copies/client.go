package copies

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/reserve"
	"github.com/gravenio/graven/volume/objects"
	"github.com/gravenio/graven/volume/objects/pace"
)

// ClientOptions say which copy a Client uses.
type ClientOptions struct {
	Disk, Copy string // IDs
	Address    string // of the agent, HOST:PORT
	Grant      string // the store grant, if the agent needs one
	// TLS returns the configuration for a connection to a host, with the certificate whose key the grant names. Nil: without TLS.
	TLS Secure
	// Silence is after how long a request fails in which nothing moves; 30 s if zero.
	Silence time.Duration
	// Transport sends the requests in place of connections of the client's own, if it is not nil. TLS and Silence are not used then.
	Transport http.RoundTripper
	// Pool has the connections, if it is not nil. The clients of further parts share read lines if they name the same Volume.
	Pool   *Pool
	Volume string
}

// Client is one copy at an agent. Its methods may be called from any goroutine.
type Client struct {
	disk, copy string
	secure     bool
	transport  http.RoundTripper
	id         format.ID // of the copy
	ownPool    *Pool     // nil unless only this client uses it
	*lane

	mu             sync.Mutex
	address, grant string
}

var (
	_ objects.Store = (*Client)(nil)
	_ objects.Roomy = (*Client)(nil)
)

// NewClient returns a client. It connects when it is used.
func NewClient(o ClientOptions) *Client {
	c := &Client{disk: o.Disk, copy: o.Copy, secure: o.TLS != nil, transport: o.Transport, address: o.Address, grant: o.Grant}
	c.id, _ = format.ParseID(o.Copy)
	if c.transport != nil {
		c.lane = &lane{convoys: newConvoys()}
		return c
	}
	if o.Pool == nil {
		c.ownPool = NewPool(o.TLS, o.Silence)
	}
	pool := cmp.Or(o.Pool, c.ownPool)
	c.transport, c.lane = pool.transport, pool.laneFor(&o)
	return c
}

// SetAddress changes the agent's address for the next requests.
func (c *Client) SetAddress(address string) {
	c.mu.Lock()
	c.address = address
	c.mu.Unlock()
	c.lines.renew()
}

// SetGrant changes the grant for the next requests.
func (c *Client) SetGrant(grant string) {
	c.mu.Lock()
	c.grant = grant
	c.mu.Unlock()
	c.lines.renew()
}

// Close implements [objects.Store].
func (c *Client) Close() error {
	c.lines.renew()
	if c.ownPool != nil || c.lines == nil {
		(&http.Client{Transport: c.transport}).CloseIdleConnections()
	}
	return nil
}

// request sends a request for what is at a path below the copy. The caller closes the answer's body.
func (c *Client) request(ctx context.Context, method, path string, query url.Values, body []byte, header http.Header) (*http.Response, error) {
	answer, err := c.send(ctx, method, path, query, body, header)
	if err != nil || answer.StatusCode < http.StatusMultipleChoices {
		return answer, err
	}
	return nil, c.failed(method, c.addressNow(), path, errors.Join(refusal(answer), answer.Body.Close()))
}

func (c *Client) addressNow() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.address
}

func (c *Client) failed(method, address, path string, err error) error {
	return &RequestError{Request: fmt.Sprintf("copy %s at %s: %s %s", c.copy, address, method, path), Err: err}
}

// send is request for any answer, also a refusal.
func (c *Client) send(ctx context.Context, method, path string, query url.Values, body []byte, header http.Header) (*http.Response, error) {
	c.mu.Lock()
	u := url.URL{Scheme: "http", Host: c.address, Path: "/v1/copies/" + c.copy + path, RawQuery: query.Encode()}
	grant := c.grant
	c.mu.Unlock()
	if c.secure {
		u.Scheme = "https"
	}
	var content io.Reader
	if body != nil || method == http.MethodPut {
		content = bytes.NewReader(body)
	}
	r, err := http.NewRequestWithContext(ctx, method, u.String(), content)
	if err != nil {
		return nil, err
	}
	if len(body) > 0 {
		r.Body = bodyOf(pace.Reader(ctx, body))
	}
	if header != nil {
		r.Header = header
	}
	r.Header.Set(headerDisk, c.disk)
	if objects.IsInStream(ctx) {
		r.Header.Set(headerStream, "1")
	}
	if pace.IsForGuests(ctx) {
		r.Header.Set(headerGuests, "1")
	}
	if class := reserve.ClassOf(ctx); class != "" {
		r.Header.Set(headerClass, string(class))
	}
	if grant != "" {
		r.Header.Set("Authorization", "Bearer "+grant)
	}
	answer, err := c.transport.RoundTrip(r) // without redirects, which no agent sends
	if err != nil {
		return nil, c.failed(method, u.Host, path, err)
	}
	return answer, nil
}

// change sends a request without an interesting answer, and repeats it while the agent is busy.
func (c *Client) change(ctx context.Context, method, name string, body []byte, header http.Header) error {
	for pauses := wait.RandomBackoff(50*time.Millisecond, 2*time.Second); ; {
		answer, err := c.request(ctx, method, "/"+name, nil, body, header.Clone())
		if err == nil {
			return answer.Body.Close()
		}
		if !errors.Is(err, ErrBusy) {
			return err
		}
		if wait.Sleep(ctx, pauses.NextBackOff()) != nil {
			return errors.Join(err, context.Cause(ctx))
		}
	}
}

// Put implements [objects.Store].
func (c *Client) Put(ctx context.Context, name string, b []byte) error {
	// A busy or full disk then answers before it gets the bytes.
	return c.change(ctx, http.MethodPut, name, b, http.Header{"Expect": {"100-continue"}})
}

// PutByRecipe has the agent store a segment whose blocks it takes from its replica of the volume's log. The error is ErrRecipe if it can't.
func (c *Client) PutByRecipe(ctx context.Context, name string, recipe []byte) error {
	return c.change(ctx, http.MethodPost, name, recipe, http.Header{})
}

// Delete implements [objects.Store].
func (c *Client) Delete(ctx context.Context, name string) error {
	return c.change(ctx, http.MethodDelete, name, nil, http.Header{})
}

// get reads a part of an object into what room returns for it. It returns the part and how much of it has come, also with an error.
func (c *Client) get(ctx context.Context, name, bytes string, room func(span) ([]byte, error)) (part span, n int, err error) {
	answer, err := c.request(ctx, http.MethodGet, "/"+name, nil, nil, http.Header{"Range": {"bytes=" + bytes}})
	if err != nil {
		return part, 0, err
	}
	defer answer.Body.Close()
	if answer.ContentLength == 0 { // a damaged object may be empty
		return part, 0, nil
	}
	if part, err = parseContentRange(answer.Header.Get("Content-Range")); err != nil {
		return part, 0, err
	}
	p, err := room(part)
	if err != nil {
		return part, 0, err
	}
	if n, err = io.ReadFull(answer.Body, p); err != nil {
		err = &RequestError{Request: fmt.Sprintf("copy %s: GET %s: after %d of %d bytes", c.copy, name, n, len(p)), Err: err}
	}
	return part, n, err
}

// Get implements [objects.Store]. It tries a read line first. If a plain answer breaks off, it asks for the rest: then the agent can say why.
func (c *Client) Get(ctx context.Context, name string, off int64, p []byte) error {
	if len(p) == 0 { // HTTP has no empty ranges
		_, err := c.Tail(ctx, name, 1)
		return err
	}
	if err := c.getByLine(ctx, name, off, p); !errors.Is(err, errAskHTTP) {
		return err
	}
	return c.getByHTTP(ctx, name, off, p)
}

func (c *Client) getByHTTP(ctx context.Context, name string, off int64, p []byte) error {
	for len(p) > 0 {
		_, n, err := c.get(ctx, name, fmt.Sprintf("%d-%d", off, off+int64(len(p))-1), func(part span) ([]byte, error) {
			if part.off != off || part.n > int64(len(p)) {
				return nil, fmt.Errorf("copy %s: GET %s: the answer has another part", c.copy, name)
			}
			if part.n < int64(len(p)) {
				return nil, fmt.Errorf("read %s: %w: it ends before byte %d", name, objects.ErrShort, off+int64(len(p)))
			}
			return p, nil
		})
		if n == 0 {
			return cmp.Or(err, objects.ErrShort)
		}
		off, p = off+int64(n), p[n:]
	}
	return nil
}

// Tail implements [objects.Store].
func (c *Client) Tail(ctx context.Context, name string, most int64) (b []byte, err error) {
	if g := pace.GovernorOf(ctx); g != nil && most > firstPiece {
		return c.tailInPieces(ctx, g, name, most)
	}
	part, n, err := c.get(ctx, name, fmt.Sprint(-most), func(part span) ([]byte, error) {
		if part.n > most {
			return nil, fmt.Errorf("copy %s: GET %s: the answer has %d bytes, not %d", c.copy, name, part.n, most)
		}
		b = make([]byte, part.n)
		return b, nil
	})
	if n > 0 && err != nil {
		err = c.Get(ctx, name, part.off+int64(n), b[n:])
	}
	return b, err
}

// maxAnswer is the size of the largest answer in JSON.
const maxAnswer = 1 << 20

// json gets a value of at most so many bytes.
func (c *Client) json(ctx context.Context, path string, query url.Values, most int64) ([]byte, error) {
	answer, err := c.request(ctx, http.MethodGet, path, query, nil, nil)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	b, err := io.ReadAll(io.LimitReader(answer.Body, most))
	if err != nil {
		return nil, fmt.Errorf("copy %s: read the answer: %w", c.copy, err)
	}
	return b, nil
}

// Create makes the disk have the copy. A new one is empty; one that exists already is a success, if it is one of this volume.
func (c *Client) Create(ctx context.Context, volumeID string) error {
	answer, err := c.request(ctx, http.MethodPut, "", url.Values{"volume": {volumeID}}, nil, http.Header{})
	if err != nil {
		return err
	}
	return answer.Body.Close()
}

// Room implements [objects.Roomy].
func (c *Client) Room() (left, size uint64, err error) {
	left, size, _, err = c.Check(context.Background())
	return left, size, err
}

// Check returns a part of [Client.Health].
func (c *Client) Check(ctx context.Context) (free, size uint64, damaged []string, err error) {
	h, err := c.Health(ctx)
	return h.Free, h.Size, h.Damaged, err
}

// Health is how a copy and its disk are.
type Health struct {
	Free, Size uint64 // bytes of the disk
	// Damaged has the names of damaged and missing objects of the copy, up to 4096: a Put of the same bytes repairs them.
	Damaged []string
	// Doubts changes whenever the copy may have lost something: its agent has restarted, a scrub has ended, or a client has missed an object.
	Doubts string
	// ForGuests is how many bytes rebuilds, moves and jobs must leave free.
	ForGuests uint64
	// InUse says that the disk has served guests in the last minute.
	InUse bool
	// Tight says that the disk is so full that gateways should collect all garbage.
	Tight bool
}

// Health asks whether the disk still has the copy, and how both are.
func (c *Client) Health(ctx context.Context) (Health, error) {
	b, err := c.json(ctx, "/room", nil, maxAnswer)
	if err != nil {
		return Health{}, err
	}
	var r room
	if err := json.Unmarshal(b, &r); err != nil {
		return Health{}, fmt.Errorf("copy %s: read the free space: %w", c.copy, err)
	}
	return Health(r), nil
}
