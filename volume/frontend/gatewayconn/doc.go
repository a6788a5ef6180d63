// Package gatewayconn connects a proxy to the gateway of a published volume.
//
// # What it promises
//
// A gateway accepts only peers that know its secret, which the control plane gives to daemons. With TLS, a proxy sends that secret only
// to the peer with the gateway's key. A gateway refuses a proxy that presents a revoked certificate, but requires no certificate.
//
// # What it assumes
//
// The proxy has authenticated its client, and has checked its rights.
//
// # Concurrency
//
// All functions may be called from any goroutine.
//
// # On the wire
//
// After the TLS handshake, if any, the proxy sends a length in two bytes, big endian, and a [Hello] in JSON. NBD follows, from its greeting on.
package gatewayconn
