package pinnedtls

import (
	"crypto/tls"
	"errors"

	"github.com/gravenio/graven/internal/auth/grant"
)

// Config returns a configuration for either side that accepts only the peer with a key. refusal is
// the text of the error for other peers.
func Config(key, refusal string, own ...tls.Certificate) *tls.Config {
	c := AnyClient(own...)
	c.InsecureSkipVerify = true // VerifyConnection compares the key
	c.VerifyConnection = func(state tls.ConnectionState) error {
		if !HasKey(&state, key) {
			return errors.New(refusal)
		}
		return nil
	}
	return c
}

// AnyClient returns a configuration for a server that checks its clients after the handshake.
func AnyClient(own ...tls.Certificate) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, Certificates: own, ClientAuth: tls.RequireAnyClientCert,
		SessionTicketsDisabled: true, DynamicRecordSizingDisabled: true,
	}
}

// HasKey reports whether a connection's peer has proved a key. state is nil without TLS.
func HasKey(state *tls.ConnectionState, key string) bool {
	return state != nil && len(state.PeerCertificates) > 0 && grant.ClientKey(state.PeerCertificates[0]) == key
}
