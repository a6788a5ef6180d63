package manager

import (
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/words"
)

// peer is a host that has presented its own certificate.
type peer struct {
	name    string
	leaf    *x509.Certificate
	expired bool
}

func (p peer) key() []byte { return p.leaf.RawSubjectPublicKeyInfo }

// hostOf verifies that an authority has issued a certificate to a host. The time of day plays no part.
func hostOf(chain []*x509.Certificate, ca *x509.Certificate) (peer, error) {
	if len(chain) == 0 {
		return peer{}, errors.New("it has sent no certificate")
	}
	leaf, roots := chain[0], x509.NewCertPool()
	roots.AddCert(ca)
	if _, err := leaf.Verify(x509.VerifyOptions{Roots: roots, CurrentTime: leaf.NotAfter.Add(-time.Second)}); err != nil {
		return peer{}, errOtherCluster
	}
	p, err := identity.OfCertificate(leaf)
	name, isHost := strings.CutPrefix(p.Name, adminPrefix)
	if err != nil || !isHost || !slices.Contains(p.Roles, identity.RoleAdmin) || len(leaf.IPAddresses) == 0 {
		return peer{}, errors.New("its certificate is not that of a host")
	}
	return peer{name: name, leaf: leaf, expired: time.Now().After(leaf.NotAfter)}, nil
}

var errOtherCluster = errors.New("it belongs to another cluster")

// checkRevoked returns an error if the host's list revokes a peer's certificate.
func (h *Host) checkRevoked(leaf *x509.Certificate) error {
	if e, ok := h.ownRevoked().Find(holderOf(leaf)); ok {
		return fmt.Errorf("its certificate %w on %s", identity.ErrRevoked, words.Time(e.At))
	}
	return nil
}

// isRemoved reports whether a peer's key is revoked, even if a restored etcd has forgotten that.
func (h *Host) isRemoved(p peer, all *records) bool {
	return h.ownRevoked().Has(hashOf(p.key())) || all.access.Revoked.Has(hashOf(p.key()))
}

// checkCaller refuses a revoked host, except for the two requests by which it learns of its removal.
func (h *Host) checkCaller(r *http.Request, p peer) error {
	err := h.checkRevoked(p.leaf)
	if err == nil || (r.URL.Path == pathHello || r.URL.Path == pathPlan) && h.ownRevoked().Has(hashOf(p.key())) {
		return nil
	}
	return refuse("run the command on another host", "%s is not a host of this cluster: %s", p.name, err)
}

var errUnknownRequest = errors.New("its release does not have this function")

// checking is a transport that checks the manager with each answer, because connections last.
type checking struct {
	host *Host
	*http.Transport
}

// RoundTrip implements http.RoundTripper.
func (c checking) RoundTrip(r *http.Request) (*http.Response, error) {
	rsp, err := c.Transport.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	if err = c.host.checkRevoked(rsp.TLS.PeerCertificates[0]); err == nil && rsp.StatusCode == http.StatusNotFound {
		err = errUnknownRequest
	}
	if err != nil {
		_, _ = io.CopyN(io.Discard, rsp.Body, 1<<10) // so that the connection can be used again
		return nil, errors.Join(err, rsp.Body.Close())
	}
	return rsp, nil
}

// trust says which managers a client talks to.
type trust struct {
	// authority returns the authority's certificate, given the chain that a manager has sent.
	authority func(chain []*x509.Certificate) (*x509.Certificate, error)
	// own returns the client's certificate; nil for a host that has none yet.
	own func() (*tls.Certificate, error)
}

// ownTrust is that of a host that is part of a cluster.
func (h *Host) ownTrust() trust {
	return trust{
		authority: func([]*x509.Certificate) (*x509.Certificate, error) { return h.readCertificate(machine.CAFile) },
		own:       func() (*tls.Certificate, error) { return h.loadPair(machine.AdminPair) },
	}
}

// pinnedTrust is that of a host that has only a token.
func pinnedTrust(hash [sha256.Size]byte) trust {
	return trust{authority: func(chain []*x509.Certificate) (*x509.Certificate, error) {
		for _, c := range chain {
			if sha256.Sum256(c.Raw) == hash {
				return c, nil
			}
		}
		return nil, errOtherCluster
	}}
}

// config returns the configuration for the manager at an address. anyTime also accepts an expired
// certificate, for a request that tells no secret and whose answer changes nothing.
func (t trust) config(address netip.Addr, anyTime bool) *tls.Config {
	c := &tls.Config{
		MinVersion:         tls.VersionTLS13,
		InsecureSkipVerify: true, // VerifyConnection does it
		VerifyConnection: func(s tls.ConnectionState) error {
			ca, err := t.authority(s.PeerCertificates)
			if err != nil {
				return err
			}
			p, err := hostOf(s.PeerCertificates, ca)
			switch {
			case err != nil:
				return err
			case p.expired && !anyTime:
				return fmt.Errorf("its certificate expired on %s: compare the clocks", p.leaf.NotAfter.UTC().Format(time.RFC3339))
			}
			return p.leaf.VerifyHostname(address.String())
		},
	}
	if t.own != nil {
		c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return t.own() }
	}
	return c
}

// serverConfig sends the authority's certificate, too, because a new host has only its hash.
func (h *Host) serverConfig() *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, ClientAuth: tls.RequestClientCert, SessionTicketsDisabled: true,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			pair, err := h.loadPair(machine.AdminPair)
			if err != nil {
				return nil, err
			}
			ca, err := h.readCertificate(machine.CAFile)
			if err != nil {
				return nil, err
			}
			pair.Certificate = append(pair.Certificate, ca.Raw)
			return pair, nil
		},
	}
}
