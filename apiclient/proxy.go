package apiclient

import (
	"fmt"
	"net/http"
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

// blameProxy makes the failure of a request that went through a proxy a ProxyError. So it does with a refusal that has
// no type of the contract, except 400, which a server that wants TLS sends.
func (c *Client) blameProxy(a *attempt, r *http.Request) {
	if c.o.Transport != nil || c.o.proxy == nil || r == nil {
		return
	}
	proxy, err := c.o.proxy(r)
	if proxy == nil || err != nil {
		return
	}
	if a.err == nil {
		status := a.response.StatusCode
		if status <= http.StatusBadRequest || isProblem(a.response) {
			return
		}
		a.err = fmt.Errorf("the answer is %d %s, and not from a Graven server", status, http.StatusText(status))
		a.harmless, a.response = status == http.StatusProxyAuthRequired, nil
	}
	variable := proxyVariable(r.URL.Scheme, os.Getenv)
	a.err = &ProxyError{Server: r.URL.Hostname(), Proxy: proxy.Redacted(), Variable: variable, Err: plain(a.err)}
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
