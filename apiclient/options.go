package apiclient

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// Limits of a client.
const (
	// MaxServers is the maximum number of servers.
	MaxServers = 64
	maxAnswer  = 8 << 20 // maximum length of an answer, in bytes
)

// Options configure a client. The zero value is a client without certificate and token.
type Options struct {
	// TLS is the configuration for https servers: trusted authorities and the client's
	// certificate. If nil, the client trusts the system's authorities and has no
	// certificate.
	TLS *tls.Config

	// DialTLS, if set, connects to https servers, and TLS counts only behind a proxy. It allows
	// replacing authorities and certificates without a restart.
	DialTLS func(ctx context.Context, network, address string) (net.Conn, error)

	// CurrentTLS, if set, replaces TLS, and is called for each request. When it returns another
	// pointer than before, the client gives up its connections, so that it follows a renewal at once.
	CurrentTLS func() *tls.Config

	// Token returns the bearer token for a request, or "" for none. It is called for each
	// attempt, so that the token can change. If nil, requests have no token.
	Token func() (string, error)

	// Timeout limits an attempt at one server, including reading the whole answer; for an
	// event stream, until the stream begins. Default 10 s.
	Timeout time.Duration

	// DialTimeout limits the time to connect; default 2 s.
	DialTimeout time.Duration

	// StreamIdle ends an event stream on which no data arrives for this time; default 60 s.
	// Servers send a keep-alive every 15 s.
	StreamIdle time.Duration

	// Transport, if set, replaces the client's own transport. The client then ignores TLS,
	// CurrentTLS, DialTLS and DialTimeout, and Close does not close its connections.
	Transport http.RoundTripper

	// Named lets the clients of one cluster share the servers that they learn of. A client that is idle
	// or new then works although the servers that it was given are gone. If nil, the client has its own.
	Named *Named

	// Current, if set, returns the present addresses of the servers, such as those in a file. The client calls it for
	// each request, and adds the addresses that have the scheme of its first one. A client then works although all
	// servers have moved since its last answer.
	Current func() []string

	// NoProxy makes the client ignore the environment's proxy. It suits a service in the cluster, whose proxy is meant
	// for other traffic.
	NoProxy bool

	// Logger gets a message at level debug when a server fails; default none.
	Logger *slog.Logger

	proxy func(*http.Request) (*url.URL, error) // tests name one; default http.ProxyFromEnvironment
}

func (o Options) withDefaults() Options {
	o.Timeout = cmp.Or(o.Timeout, 10*time.Second)
	o.DialTimeout = cmp.Or(o.DialTimeout, 2*time.Second)
	o.StreamIdle = cmp.Or(o.StreamIdle, time.Minute)
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	o.Named = cmp.Or(o.Named, &Named{})
	if o.NoProxy {
		o.proxy = nil
	} else if o.proxy == nil {
		o.proxy = http.ProxyFromEnvironment
	}
	return o
}

// transport returns the client's own transport.
func (o *Options) transport() *http.Transport {
	return &http.Transport{
		Proxy:               o.proxy,
		DialContext:         (&net.Dialer{Timeout: o.DialTimeout, KeepAlive: 15 * time.Second}).DialContext,
		TLSClientConfig:     o.TLS,
		DialTLSContext:      o.DialTLS,
		TLSHandshakeTimeout: o.DialTimeout + 3*time.Second,
		IdleConnTimeout:     30 * time.Second,
		MaxIdleConnsPerHost: 4,

		ExpectContinueTimeout: 40 * time.Second, // an upload waits for an agent
	}
}

// ParseURL parses the address of a server: an http or https URL, or HOST:PORT, which means
// http.
func ParseURL(text string) (*url.URL, error) {
	text = strings.TrimSpace(text)
	full := text
	if !strings.Contains(text, "://") {
		full = "http://" + text
	}
	u, err := url.Parse(full)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" || u.User != nil || u.RawQuery != "" || u.Fragment != "" {
		return nil, fmt.Errorf("invalid API server address %q: write http://HOST:PORT or https://HOST:PORT", text)
	}
	u.Path = strings.TrimRight(u.Path, "/")
	u.RawPath = ""
	return u, nil
}
