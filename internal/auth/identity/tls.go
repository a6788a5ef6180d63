package identity

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/auth/revocation"
)

// TLS provides the TLS configurations of a server or a client. All use TLS 1.3. It reads
// the files again at each handshake, so that certificate, key and authorities can be
// replaced without a restart. While the new files are invalid or do not match each other,
// the last valid ones stay in use, and an error is logged once. A TLS is safe for
// concurrent use.
type TLS struct {
	files     Files
	log       *slog.Logger
	now       func() time.Time
	anonymous *tls.Certificate // self-signed certificate of a client without one in files; nil: none
	revoked   *revoked

	mu      sync.Mutex
	seen    [sha256.Size]byte // hash of the contents that were read last, valid or not
	readErr string            // last error of reading the files; "" if they could be read
	failure error             // why the files can't be used; nil if they can
	since   time.Time         // when that began
	invalid error             // why the contents that were read last are invalid
	early   bool              // the certificate in those contents was not valid yet
	client  *tls.Config       // for is; nil until CurrentClient is called
	listed  *revocation.List  // when client was made
	is      *material         // the last valid contents
	// servers are the server configurations for is, by type of client authentication. They
	// are reused, because crypto/tls caches data in them.
	servers map[tls.ClientAuthType]*tls.Config
}

// Load reads the files. It fails if one that is set can't be used, the key does not belong to
// the certificate, or the certificate is not valid now. If log is nil, it uses slog.Default.
func Load(f Files, log *slog.Logger) (*TLS, error) {
	if log == nil {
		log = slog.Default()
	}
	return load(f, log, time.Now)
}

// LoadClient is like Load, for clients that authenticate with a token. A client without a
// certificate uses a self-signed one with a new key. It only proves that the connections of
// this process belong to the same client, which daemons need to check its grants.
func LoadClient(f Files, log *slog.Logger) (*TLS, error) {
	t, err := Load(f, log)
	if err != nil || f.Cert != "" {
		return t, err
	}
	_, own, err := NewAuthority(anonymousName, DefaultAuthorityValidity)
	if err != nil {
		return nil, err
	}
	pair, err := tls.X509KeyPair(own.Cert, own.Key)
	if err != nil {
		return nil, fmt.Errorf("identity: %w", err)
	}
	t.anonymous = &pair
	return t, nil
}

// anonymousName is the subject of the self-signed certificates that LoadClient makes.
const anonymousName = "nobody"

// isAnonymous reports whether LoadClient made the certificate. An error about such a client
// must say that it has no certificate, because its user has not configured one.
func isAnonymous(c *x509.Certificate) bool {
	return c.IsCA && c.Subject.CommonName == anonymousName && len(c.URIs) == 0 && bytes.Equal(c.RawIssuer, c.RawSubject)
}

func load(f Files, log *slog.Logger, now func() time.Time) (*TLS, error) {
	if err := f.validate(); err != nil {
		return nil, err
	}
	c, err := f.read()
	if err != nil {
		return nil, err
	}
	m, err := f.parse(c, now())
	if err != nil {
		return nil, err
	}
	list, err := loadRevoked(f.CA, log)
	if err != nil {
		return nil, err
	}
	return &TLS{files: f, log: log, now: now, revoked: list, seen: c.sum(), is: m}, nil
}

// current returns the files' parsed contents, or the last valid ones.
func (t *TLS) current() *material {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.refresh()
	return t.is
}

// renewalTime is how long the files may be unusable while they are replaced one by one.
const renewalTime = 10 * time.Second

// problem reads the files, and returns why they have been unusable for longer than a renewal takes.
func (t *TLS) problem() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.refresh(); t.now().Sub(t.since) < renewalTime {
		return nil
	}
	return t.failure
}

// refresh reads the files again. The caller holds mu.
func (t *TLS) refresh() {
	failed, unread := t.failure != nil, t.reload()
	if t.failure = cmp.Or(unread, t.invalid); t.failure != nil && !failed {
		t.since = t.now()
	}
}

// reload returns an error if the files can't be read.
func (t *TLS) reload() error {
	c, err := t.files.read()
	if err != nil {
		if text := err.Error(); text != t.readErr {
			t.readErr = text
			t.log.Error("certificate files can't be read; their last valid contents stay in use", "error", err)
		}
		return err
	}
	t.readErr = ""
	sum := c.sum()
	changed := sum != t.seen
	if !changed && !t.early {
		return nil
	}
	m, err := t.files.parse(c, t.now())
	t.seen, t.early, t.invalid = sum, errors.Is(err, errEarly), err
	if err != nil {
		if changed {
			t.log.Error("certificate files have changed and are invalid; their last valid contents stay in use", "error", err)
		}
		return nil
	}
	t.is, t.servers, t.client = m, nil, nil
	if m.cert != nil {
		t.log.Info("certificate files read again", "certificate", t.files.Cert, "valid_until", m.cert.Leaf.NotAfter)
	} else {
		t.log.Info("certificate files read again", "ca", t.files.CA)
	}
	return nil
}

// Key returns the thumbprint of the key of the own certificate, as in Principal.Key; ""
// without a certificate.
func (t *TLS) Key() string {
	if c := t.own(); c != nil {
		return Thumbprint(c.Leaf)
	}
	return ""
}

// Server returns a configuration for a listener. It fails without a certificate. If client
// certificates are to be verified, it also fails without authorities.
func (t *TLS) Server(clients tls.ClientAuthType) (*tls.Config, error) {
	m := t.current()
	if m.cert == nil {
		return nil, errors.New("identity: a server needs a certificate and its private key")
	}
	if m.pool == nil && clients >= tls.VerifyClientCertIfGiven {
		return nil, errors.New("identity: to verify client certificates, a server needs the file of the authorities that issued them")
	}
	return &tls.Config{
		MinVersion:         tls.VersionTLS13,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return t.server(clients), nil },
		// Never called, because GetConfigForClient returns another configuration. Listeners
		// refuse a configuration without a certificate.
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return t.current().cert, nil },
	}, nil
}

func (t *TLS) server(clients tls.ClientAuthType) *tls.Config {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.refresh()
	if c, ok := t.servers[clients]; ok {
		return c
	}
	c := &tls.Config{
		MinVersion:   tls.VersionTLS13,
		Certificates: []tls.Certificate{*t.is.cert},
		ClientAuth:   clients,
		ClientCAs:    t.is.pool,
		// A resumed session would skip the check against the present authorities.
		SessionTicketsDisabled: true,
	}
	if clients >= tls.VerifyClientCertIfGiven { // other servers call Verify, and can tell the client the reason
		c.VerifyConnection = t.checkPeer
	}
	if t.servers == nil {
		t.servers = map[tls.ClientAuthType]*tls.Config{}
	}
	t.servers[clients] = c
	return c
}

// Client returns a configuration for a connection to a host, whose certificate must be for
// that name or address. Get a new configuration for each connection, because it keeps the
// present authorities.
func (t *TLS) Client(host string) *tls.Config { return t.clientWith(t.current(), host) }

// CurrentClient is Client without a host, for apiclient.Options.CurrentTLS. It returns the same
// configuration until the files or the list of revoked certificates change.
func (t *TLS) CurrentClient() *tls.Config {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.refresh()
	if list := t.revoked.list(0); t.client == nil || list != t.listed {
		t.client, t.listed = t.clientWith(t.is, ""), list
	}
	return t.client
}

func (t *TLS) clientWith(m *material, host string) *tls.Config {
	return &tls.Config{
		MinVersion:           tls.VersionTLS13,
		ServerName:           host,
		RootCAs:              m.pool,
		VerifyConnection:     t.checkPeer,
		GetClientCertificate: t.clientCertificate,
	}
}

// ClientOf is like Client, for a server that is identified by its role and name, such as a
// daemon. Its certificate must contain both, and may be for any host.
func (t *TLS) ClientOf(role Role, name string) *tls.Config {
	pool := t.current().pool
	return &tls.Config{
		MinVersion:           tls.VersionTLS13,
		GetClientCertificate: t.clientCertificate,
		InsecureSkipVerify:   true, //nolint:gosec // VerifyConnection does it, without the host.
		VerifyConnection: func(s tls.ConnectionState) error {
			return cmp.Or(verifyParty(s.PeerCertificates, pool, role, name, t.now()), t.checkPeer(s))
		},
	}
}

func verifyParty(chain []*x509.Certificate, pool *x509.CertPool, role Role, name string, now time.Time) error {
	if err := verifyChain(chain, pool, now, x509.ExtKeyUsageServerAuth); err != nil {
		return fmt.Errorf("identity: server certificate refused: %w", err)
	}
	p, err := OfCertificate(chain[0])
	if err != nil {
		return err
	}
	if p.Name != name || !has(p.Roles, role) {
		return fmt.Errorf("identity: server certificate refused: it belongs to %s, not to %s %q", p, role, name)
	}
	return nil
}

// verifyChain verifies a certificate chain as a TLS handshake does, but without the host's
// name.
func verifyChain(chain []*x509.Certificate, pool *x509.CertPool, now time.Time, usage x509.ExtKeyUsage) error {
	if len(chain) == 0 {
		return errors.New("no certificate was sent")
	}
	between := x509.NewCertPool()
	for _, c := range chain[1:] {
		between.AddCert(c)
	}
	_, err := chain[0].Verify(x509.VerifyOptions{
		Roots: pool, Intermediates: between, CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{usage},
	})
	return err
}

func (t *TLS) clientCertificate(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
	if c := t.own(); c != nil {
		return c, nil
	}
	return &tls.Certificate{}, nil // none
}

func (t *TLS) own() *tls.Certificate {
	if c := t.current().cert; c != nil {
		return c
	}
	return t.anonymous
}

// DialContext connects to a host and port with TLS, for http.Transport's DialTLSContext. It
// fails if there is no connection after 5 s.
func (t *TLS) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, fmt.Errorf("identity: dial %q: %w", address, err)
	}
	d := tls.Dialer{NetDialer: &net.Dialer{Timeout: 5 * time.Second}, Config: t.Client(host)}
	return d.DialContext(ctx, network, address)
}
