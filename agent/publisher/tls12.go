package publisher

import "crypto/tls"

// withTLS12 lets a listener of [identity.TLS.Server] accept TLS 1.2, too, with forward secrecy and
// authenticated encryption only. nbd-client offers no newer version by default, and the one in
// Debian 12 has no option that changes this.
func withTLS12(listener *tls.Config) *tls.Config {
	relaxed := listener.Clone()
	relaxed.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		c, err := listener.GetConfigForClient(hello)
		if err != nil {
			return nil, err
		}
		c = c.Clone()
		c.MinVersion = tls.VersionTLS12
		c.CipherSuites = []uint16{
			tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
			tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384, tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,
			tls.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256, tls.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256,
		}
		return c, nil
	}
	return relaxed
}
