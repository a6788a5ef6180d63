package server

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/auth/revocation"
)

// A connection keeps the client's certificate from its handshake, however often the client's files
// are renewed. So the server ends a connection whose certificate it refuses, or will soon refuse.

// expiringConnectionTime is how long a connection lasts at most whose certificate expires soon.
const expiringConnectionTime = time.Minute

// connection is what the requests of one connection share.
type connection struct {
	conn  net.Conn
	since time.Time
	once  sync.Once
	owner string              // of the certificate
	chain []*x509.Certificate // from there to its authority; nil unless the server trusts that
}

type connectionKey struct{}

func withConnection(ctx context.Context, conn net.Conn) context.Context {
	return context.WithValue(ctx, connectionKey{}, &connection{conn: conn, since: time.Now()})
}

// followCertificate notes the certificate of a request, and ends the connection if the client should
// send a newer one. refusal is the result of the request's authentication.
func (s *Server) followCertificate(w http.ResponseWriter, r *http.Request, refusal error) {
	if s.certificates.own == nil || r.TLS == nil || len(r.TLS.PeerCertificates) == 0 || r.Header.Get("Authorization") != "" {
		return
	}
	c, ok := r.Context().Value(connectionKey{}).(*connection)
	if !ok { // the caller has its own HTTP server
		c = &connection{since: time.Now()}
	}
	c.once.Do(func() {
		if p, err := identity.OfCertificate(r.TLS.PeerCertificates[0]); err == nil {
			c.owner, c.chain = p.String()+" at "+addressOf(r), s.certificates.own.Chain(r.TLS.PeerCertificates)
		}
	})
	end, expiring := errors.Is(refusal, identity.ErrUnauthenticated), expiringIn(c.owner, c.chain)
	for _, e := range expiring {
		end = end || time.Since(c.since) > min(expiringConnectionTime, time.Until(e.At))
	}
	if c.chain != nil {
		s.certificates.saw(c.owner, expiring)
	}
	if end {
		w.Header().Set("Connection", "close") // in HTTP/2, this sends GOAWAY
	}
}

// watchRevocation ends a long request, such as a download, when its certificate is revoked. The
// context names that certificate, for the grants that the request gets.
func (s *Server) watchRevocation(ctx context.Context, r *http.Request) (_ context.Context, stop func()) {
	if infoOf(r).principal.Via != identity.ViaCertificate {
		return ctx, func() {}
	}
	holder := identity.HolderOf(r.TLS.PeerCertificates[0])
	ctx, cancel := context.WithCancel(revocation.WithHolder(ctx, holder))
	unwatch := s.certificates.own.OnRevoked(holder, func(error) {
		if c, ok := ctx.Value(connectionKey{}).(*connection); ok {
			c.cut()
		}
		cancel()
	})
	return ctx, func() { unwatch(); cancel() }
}

// cut closes the connection below TLS, which would wait for the client.
func (c *connection) cut() {
	if secured, ok := c.conn.(*tls.Conn); ok {
		_ = secured.NetConn().Close() // it may be closed already
	}
}
