package apiclient

import (
	"context"
	"errors"
	"fmt"
	"mime"
	"net/http"
	"net/url"
	"os"
	"strings"
)

// ProxyError says that a request, which went through a proxy, has got no answer of a Graven server.
type ProxyError struct {
	Server   string // host name or address of the API server
	Proxy    string // URL, without a password
	Variable string // the environment variable that names the proxy
	Err      error
}

// Error names the proxy and its variable.
func (e *ProxyError) Error() string {
	return fmt.Sprintf("through the proxy %s, which %s sets: %v", e.Proxy, e.Variable, e.Err)
}

// Unwrap returns the cause.
func (e *ProxyError) Unwrap() error { return e.Err }

// directKey marks the context of a request that uses no proxy.
type directKey struct{}

func (o *Options) proxyFor(r *http.Request) (*url.URL, error) {
	if r.Context().Value(directKey{}) != nil {
		return nil, nil //nolint:nilnil // as http.Transport wants it
	}
	return o.proxy(r)
}

// attempt is send, by the way that leads to the server. With DirectFirst, the client keeps to the proxy only for as
// long as that works: trying the direct way first may cost the whole DialTimeout.
func (c *Client) attempt(r *http.Request, n, left int, hasty bool) attempt {
	at := c.servers.url(n)
	if !c.o.DirectFirst || c.o.Transport != nil {
		return c.send(r, n, left, hasty)
	}
	var direct attempt
	if _, isProxied := c.proxied.Load(at.Host); !isProxied {
		direct = c.send(r.WithContext(context.WithValue(r.Context(), directKey{}, true)), n, left, hasty)
		if direct.err == nil || !direct.harmless || errors.Is(direct.err, errSlowToConnect) {
			return direct
		}
		if proxy, _ := c.o.proxy(&http.Request{URL: at}); proxy == nil { // also for an invalid one
			return direct
		}
	}

	a := c.send(r, n, left, hasty)
	if a.err == nil {
		c.proxied.Store(at.Host, true)
		return a
	}
	c.proxied.Delete(at.Host)
	if failed, ok := errors.AsType[*ProxyError](a.err); ok && direct.err != nil {
		failed.Err = fmt.Errorf("%w; nor without the proxy: %w", failed.Err, plain(direct.err))
	}
	return a
}

// blameProxy makes the failure of a request that went through a proxy a ProxyError. An answer that no Graven server gives is one, too.
func (c *Client) blameProxy(a *attempt, r *http.Request) {
	if c.o.Transport != nil || r == nil {
		return
	}
	proxy, err := c.o.proxyFor(r)
	if proxy == nil || err != nil {
		return
	}
	if a.err == nil {
		if a.err = notGraven(a.response); a.err == nil {
			return
		}
		a.harmless, a.response = a.response.StatusCode == http.StatusProxyAuthRequired, nil
	}
	a.err = &ProxyError{Server: r.URL.Hostname(), Proxy: proxy.Redacted(), Variable: proxyVariable(r.URL.Scheme, os.Getenv), Err: plain(a.err)}
}

// notGraven returns an error for an answer that must be a proxy's: an error without a type of the contract, or a page. A server that
// wants TLS answers 400 without a type.
func notGraven(r *http.Response) error {
	mt, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	if mt == "text/html" || r.StatusCode >= http.StatusMultipleChoices && r.StatusCode != http.StatusBadRequest && !isProblem(r) {
		return fmt.Errorf("the answer is %d %s, and not from a Graven server", r.StatusCode, http.StatusText(r.StatusCode))
	}
	return nil
}

// proxyVariable returns the variable from which [http.ProxyFromEnvironment] has the proxy for a scheme.
func proxyVariable(scheme string, getenv func(string) string) string {
	lower := strings.ToLower(scheme) + "_proxy"
	upper := strings.ToUpper(lower)
	if getenv(upper) == "" && getenv(lower) != "" {
		return lower
	}
	return upper
}
