package server

import (
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/gravenio/graven/internal/network/localuser"
	"github.com/gravenio/graven/openapi"
)

// originError refuses a request that another site's web page could have sent.
type originError struct{ header, value, allowed string }

func (e *originError) Error() string {
	return fmt.Sprintf("%s %.100q is refused: this server accepts only %s", e.header, e.value, e.allowed)
}

const loopbackNames = "localhost, 127.0.0.1 and [::1]"

// guardOrigin protects against web pages of other sites that make a browser send requests
// to this server, with the browser's network access and client certificate. It checks Host,
// because another site's DNS name can point to this server (DNS rebinding), and the
// headers in which browsers name the site that a request comes from.
func (s *Server) guardOrigin(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := s.checkOrigin(r); err != nil {
			s.fail(w, r, err)
			return
		}
		next.ServeHTTP(w, r)
	})
}

func (s *Server) checkOrigin(r *http.Request) error {
	origin := r.Header.Get("Origin")
	switch {
	case r.Host == "" && origin == "":
		return nil // A load balancer's check by HTTP/1.0; browsers always send Host.
	case s.o.LoopbackOnly && !isLoopback(r.Host):
		return &originError{"Host", r.Host, loopbackNames}
	case s.o.LoopbackOnly && origin != "" && !sameOrigin(origin, r.Host) && !s.allowsOrigin(origin):
		return &originError{"Origin", origin, loopbackNames}
	case len(s.o.Hosts) > 0 && !isLoopback(r.Host) && !isServerAddress(r) && !slices.Contains(s.o.Hosts, hostOf(r.Host)):
		return &originError{"Host", r.Host, strings.Join(s.o.Hosts, ", ")}
	// A page under another site's name gets neither a token nor a session of TLS with this server.
	case len(s.o.Hosts) == 0 && s.o.Identities == nil && !isLoopback(r.Host) && net.ParseIP(hostOf(r.Host)) == nil:
		return &originError{"Host", r.Host, "localhost, IP addresses, and the names in its setting --hosts"}
	}
	// Browsers add a client certificate to a page's request on their own, but never a token.
	if s.allowsOrigin(origin) && (s.o.Identities == nil || r.Header.Get("Authorization") != "") {
		return nil
	}
	// Check refuses only methods that can change something. Reads need no check: browsers
	// don't show their answers to pages of other sites.
	if err := s.crossOrigin.Check(r); err != nil {
		return &originError{"Origin", origin, "requests from its own web page, and with a token from the sites in --origins"}
	}
	return nil
}

// tellStranger answers a user of this machine whom a server without authentication refuses.
func tellStranger(conn net.Conn, cause error) {
	p := problemOf(contentErrorf(openapi.ProblemForbidden, "%s", cause))
	localuser.Forbid(conn, openapi.ProblemMediaType, append(encoded(p), '\n'))
}

// newCrossOrigin allows requests from pages under the server's own host names, with any
// port, because a proxy in front of the server may use another one.
func newCrossOrigin(hosts []string) (*http.CrossOriginProtection, error) {
	c := http.NewCrossOriginProtection()
	for _, h := range hosts {
		if strings.ContainsAny(h, "/@ ") || h == "" || h != hostOf(h) {
			return nil, fmt.Errorf("server: Hosts: %q must be a host name or an IP address in lower case, without a port", h)
		}
		if err := c.AddTrustedOrigin("https://" + bracketed(h)); err != nil {
			return nil, fmt.Errorf("server: Hosts: %w", err)
		}
	}
	return c, nil
}

func bracketed(host string) string {
	if strings.Contains(host, ":") {
		return "[" + host + "]"
	}
	return host
}

func hostOf(hostport string) string {
	if ip := net.ParseIP(hostport); ip != nil {
		return ip.String()
	}
	return strings.ToLower((&url.URL{Host: hostport}).Hostname())
}

func isLoopback(hostport string) bool {
	host := hostOf(hostport)
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}

// isServerAddress reports whether Host is the IP address that the client connected to, as
// in load balancers' checks. It is safe to accept: a page that uses DNS rebinding sends a
// name in Host, never an address.
func isServerAddress(r *http.Request) bool {
	at, ok := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	ip := net.ParseIP(hostOf(r.Host))
	return ok && ip != nil && ip.Equal(at.IP)
}

func sameOrigin(origin, host string) bool {
	u, err := url.Parse(origin)
	return err == nil && u.Host == host
}
