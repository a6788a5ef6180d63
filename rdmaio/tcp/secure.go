package tcp

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net"
	"time"

	"github.com/gravenio/graven/rdmaio"
)

// tlsHandshake is the first byte of a TLS connection. A frame begins with a letter.
const tlsHandshake = 22

// Key is a private key with a self-signed certificate. A client proves it to daemons, whose
// grants name keys instead of subjects. It is only kept in memory.
type Key struct {
	cert   tls.Certificate
	digest string
}

// NewKey generates a key.
func NewKey() (*Key, error) {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("tcp: make a key: %w", err)
	}
	// The dates are required but never checked.
	now := time.Now()
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), NotBefore: now.AddDate(-1, 0, 0), NotAfter: now.AddDate(100, 0, 0),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	if err != nil {
		return nil, fmt.Errorf("tcp: make a certificate: %w", err)
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, fmt.Errorf("tcp: make a certificate: %w", err)
	}
	return &Key{
		cert:   tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private, Leaf: leaf},
		digest: digestOf(leaf),
	}, nil
}

// Digest returns the key's name in grants: the SHA-256 of its SubjectPublicKeyInfo in
// lower-case hexadecimal.
func (k *Key) Digest() string { return k.digest }

// Certificate returns the key with its certificate.
func (k *Key) Certificate() tls.Certificate { return k.cert }

func digestOf(c *x509.Certificate) string {
	sum := sha256.Sum256(c.RawSubjectPublicKeyInfo)
	return hex.EncodeToString(sum[:])
}

// secureConn is a TLS connection that ends like its socket: closing it does not wait for the
// peer, and a peer may close its socket between two frames without a TLS alert. Truncation
// can't go unnoticed, since frames have a length.
type secureConn struct {
	*tls.Conn
	plain net.Conn
}

// Close closes the socket.
func (c secureConn) Close() error { return c.plain.Close() }

// Read implements net.Conn.
func (c secureConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if errors.Is(err, io.ErrUnexpectedEOF) {
		err = io.EOF
	}
	return n, err
}

// ServerTLS returns a listener's configuration: TLS 1.3, and clients have to prove a key,
// whoever has signed its certificate.
func ServerTLS(base *tls.Config) *tls.Config {
	c := base.Clone()
	c.MinVersion, c.ClientAuth, c.ClientCAs = tls.VersionTLS13, tls.RequireAnyClientCert, nil
	c.VerifyPeerCertificate = nil
	c.DynamicRecordSizingDisabled = true // small first records help web pages, not logs
	c.SessionTicketsDisabled = true      // so that the client proves its key at each connection
	if choose := base.GetConfigForClient; choose != nil {
		c.GetConfigForClient = func(h *tls.ClientHelloInfo) (*tls.Config, error) {
			chosen, err := choose(h)
			if err != nil || chosen == nil {
				return nil, err
			}
			chosen = chosen.Clone()
			chosen.GetConfigForClient = nil
			return ServerTLS(chosen), nil
		}
	}
	return c
}

// dialTLS returns the configuration for one connection to a daemon, nil for a plain one.
func (o *Options) dialTLS(daemon, addr string) (*tls.Config, error) {
	if o.TLS == nil && o.DialTLS == nil {
		return nil, nil
	}
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	cfg := o.TLS
	if o.DialTLS != nil {
		if cfg, err = o.DialTLS(daemon, host); err != nil {
			return nil, fmt.Errorf("tcp: prepare TLS for daemon %q: %w", daemon, err)
		}
	}
	key := o.Key
	if key == nil {
		if key, err = NewKey(); err != nil {
			return nil, err
		}
	}
	cfg = key.Prove(cfg, host)
	cfg.DynamicRecordSizingDisabled = true
	return cfg, nil
}

// Prove returns the configuration for a connection to a host at which the client proves the key.
func (k *Key) Prove(cfg *tls.Config, host string) *tls.Config {
	cfg = cfg.Clone()
	if cfg.ServerName == "" && !cfg.InsecureSkipVerify {
		cfg.ServerName = host
	}
	cfg.MinVersion = tls.VersionTLS13
	cfg.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &k.cert, nil }
	return cfg
}

// greetServer does the client's TLS handshake, for at most deadAfter.
func (c secureConn) greetServer(ctx context.Context, deadAfter time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, deadAfter)
	defer cancel()
	err := c.HandshakeContext(ctx)
	var plain tls.RecordHeaderError
	var verify *tls.CertificateVerificationError
	var network net.Error
	switch {
	case err == nil:
		return nil
	case errors.As(err, &plain):
		return refuse(rdmaio.ErrTLS, "the daemon does not use TLS: connect without TLS, or start the daemon with it")
	case ctx.Err() != nil, errors.Is(err, io.EOF), errors.As(err, &network):
		return lost(fmt.Errorf("TLS handshake: %w", err))
	case errors.As(err, &verify):
		return refuse(rdmaio.ErrUntrusted, "%v", verify.Err)
	default: // also errors of the caller's own verification
		return refuse(rdmaio.ErrUntrusted, "%v", err)
	}
}

// greetClient does the listener's TLS handshake. The deadline has been set.
func (c secureConn) greetClient(ctx context.Context) (rdmaio.Peer, error) {
	err := c.HandshakeContext(ctx)
	var plain tls.RecordHeaderError
	switch {
	case err == nil:
	case errors.As(err, &plain):
		return rdmaio.Peer{}, refuse(rdmaio.ErrTLS, "this daemon accepts only TLS; the connection began with %q", plain.RecordHeader[:])
	default:
		return rdmaio.Peer{}, lost(fmt.Errorf("TLS handshake: %w", err))
	}
	return rdmaio.Peer{TLS: true, Key: digestOf(c.ConnectionState().PeerCertificates[0])}, nil
}

// tellPlain tells a client without TLS why it is refused, in a plain frame. A client that uses
// TLS with a plain daemon sees the reason itself.
func tellPlain(conn net.Conn, s *session, err error) {
	sayWhy(conn, newReplies(conn, s.l.opts.speaks.lowest, s.l.opts.BusyEvery), err)
}
