package identity

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"slices"
	"time"
)

// Chain returns a peer's certificates from its own up to the authority, also if they have expired. It
// returns nil if no trusted authority has issued them. The chain serves to report expiries, and
// authenticates nobody.
func (t *TLS) Chain(sent []*x509.Certificate) []*x509.Certificate {
	if len(sent) == 0 {
		return nil
	}
	o := x509.VerifyOptions{Roots: t.current().pool, Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}}
	for _, c := range sent[1:] {
		o.Intermediates.AddCert(c)
	}
	for _, o.CurrentTime = range []time.Time{t.now(), sent[0].NotAfter, sent[0].NotBefore} {
		if chains, err := sent[0].Verify(o); err == nil { // several, if an authority was renewed with its key
			return slices.MaxFunc(chains, func(a, b []*x509.Certificate) int { return a[len(a)-1].NotAfter.Compare(b[len(b)-1].NotAfter) })
		}
	}
	return nil
}

// OwnChain is Chain for the own certificate. It lacks the authority if that is not a trusted one.
func (t *TLS) OwnChain() (own []*x509.Certificate) {
	if pair := t.current().cert; pair != nil {
		own, _ = x509.ParseCertificates(slices.Concat(pair.Certificate...)) // peers refuse a damaged chain
	}
	if chain := t.Chain(own); chain != nil {
		return chain
	}
	return own
}

// ChainAt is Chain for the server at a host and port. It returns nil if the server does not answer.
func (t *TLS) ChainAt(ctx context.Context, address string) []*x509.Certificate {
	conn, err := t.DialContext(ctx, "tcp", address)
	if refused, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return t.Chain(refused.UnverifiedCertificates)
	}
	secured, ok := conn.(*tls.Conn)
	if !ok {
		return nil
	}
	defer secured.Close()
	return t.Chain(secured.ConnectionState().PeerCertificates)
}
