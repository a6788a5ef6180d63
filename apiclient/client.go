package apiclient

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/openapi"
)

// Client sends requests to one of several equal API servers. The generated client from API
// uses it as its HTTP client.
type Client struct {
	o       Options
	http    *http.Client
	own     *renewing // nil if Options.Transport is set
	servers *servers
	holds   *holds
	api     *openapi.ClientWithResponses
}

var _ openapi.HttpRequestDoer = (*Client)(nil)

// New returns a client for the servers at these addresses, in the form that [ParseURL] reads.
// It does not connect yet. It fails if an address is invalid.
func New(addresses []string, o Options) (*Client, error) {
	if len(addresses) == 0 || len(addresses) > MaxServers {
		return nil, fmt.Errorf("%d API server addresses: must be 1 to %d", len(addresses), MaxServers)
	}
	urls := make([]*url.URL, len(addresses))
	for i, a := range addresses {
		var err error
		if urls[i], err = ParseURL(a); err != nil {
			return nil, err
		}
	}
	o = o.withDefaults()
	c := &Client{o: o, servers: newServers(urls), holds: &holds{}}
	rt := o.Transport
	if rt == nil {
		c.own = newRenewing(o)
		rt = c.own
	}
	c.http = &http.Client{Transport: rt, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	return c, c.generate()
}

// generate creates the generated client that uses this one. It addresses all requests to the
// first server; requestFor changes that.
func (c *Client) generate() error {
	var err error
	c.api, err = openapi.NewClientWithResponses(c.servers.url(0).String(), openapi.WithHTTPClient(c))
	return err
}

// Apart returns a client that shares the connections, but chooses its server separately: a
// failure of one client's server does not affect the other client.
func (c *Client) Apart() *Client {
	apart := &Client{o: c.o, http: c.http, servers: newServers(c.servers.urls()), holds: &holds{}}
	_ = apart.generate() // it succeeded with the same URLs before
	return apart
}

// API returns the generated client, whose calls fail over between the servers.
func (c *Client) API() *openapi.ClientWithResponses { return c.api }

// URL returns the URL of the server that gets the next request.
func (c *Client) URL() string { return c.servers.url(c.servers.order(time.Now())[0]).String() }

// Close closes idle connections. It does nothing if Options.Transport is set or Apart
// returned this client.
func (c *Client) Close() {
	if c.own != nil {
		c.own.CloseIdleConnections()
	}
}

// current returns the valid addresses of Options.Current.
func (c *Client) current() (all []*url.URL) {
	if c.o.Current == nil {
		return nil
	}
	for _, text := range c.o.Current() {
		if u, err := ParseURL(text); err == nil && u.Scheme == c.servers.url(0).Scheme {
			all = append(all, u)
		}
	}
	return all
}

// failOver sends a request to one server after the other, until one gives the cluster's answer.
func (c *Client) failOver(r *http.Request) (*http.Response, error) {
	c.servers.learn(slices.Concat(c.o.Named.URLs(), c.current())) // also from other clients
	order := c.servers.order(time.Now())
	none := &NoAnswerError{}
	var answer *http.Response // of a failed server; returned if no other server answers
	for i, last := 0, len(order)-1; i < len(order); i++ {
		n := order[i]
		a := c.send(r, n, len(order)-i, i < last)
		if errors.Is(a.err, errSlowToConnect) && a.harmless {
			order = append(order, n) // it may only be far away
			continue
		}
		for again := r; a.err == nil; { // a server may name only some of the members that it does not know
			if again = withoutUnknown(again, a.response); again == nil {
				break
			}
			a = c.send(again, n, len(order)-i, false)
		}
		if a.err != nil && errors.Is(r.Context().Err(), context.Canceled) {
			return nil, fmt.Errorf("send a request to the API server at %s: %w", c.servers.url(n), context.Cause(r.Context()))
		}
		if a.err == nil && !a.failover {
			c.servers.answered(n)
			c.o.Named.note(c.servers.url(n), a.response.Header.Get("Graven-Servers"))
			c.servers.learn(c.o.Named.URLs())
			c.explainOutdated(r.Context(), n, a.response)
			return a.response, nil
		}
		c.servers.failed(n, time.Now())
		if !a.harmless {
			noteLost(r.Context())
		}
		if a.err == nil {
			answer = a.response
			c.o.Logger.Debug("API server failed to handle a request", "url", c.servers.url(n).String(), "status", answer.StatusCode)
		} else {
			none.Attempts = append(none.Attempts, Attempt{URL: c.servers.url(n).String(), Err: plain(a.err)})
			c.o.Logger.Debug("no answer from an API server", "url", c.servers.url(n).String(), "err", a.err)
		}
		if r.Context().Err() != nil || !a.harmless && !repeatable(r) {
			break
		}
	}
	if answer != nil {
		return answer, nil
	}
	return nil, none
}

// requestFor returns the request, addressed to another server.
func (c *Client) requestFor(ctx context.Context, r *http.Request, at *url.URL) (*http.Request, error) {
	out := r.Clone(ctx)
	first := c.servers.url(0)
	out.URL.Scheme, out.URL.Host, out.Host = at.Scheme, at.Host, ""
	if first.Path != at.Path {
		escaped := at.EscapedPath() + strings.TrimPrefix(r.URL.EscapedPath(), first.EscapedPath())
		path, err := url.PathUnescape(escaped)
		if err != nil {
			return nil, err
		}
		out.URL.Path, out.URL.RawPath = path, escaped
	}
	if r.GetBody != nil {
		body, err := r.GetBody()
		if err != nil {
			return nil, err
		}
		out.Body = body
	}
	if out.Header.Get("User-Agent") == "" { // so that a server knows the client's release, and need not infer it
		out.Header.Set("User-Agent", "graven/"+release.Version())
	}
	return out, c.authorize(out)
}

func (c *Client) authorize(r *http.Request) error {
	if c.o.Token == nil {
		return nil
	}
	token, err := c.o.Token()
	if err != nil {
		return fmt.Errorf("read the token: %w", err)
	}
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	return nil
}
