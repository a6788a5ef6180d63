// Package identity authenticates clients and servers by TLS certificates and tokens.
//
// The server that accepts a connection or a request creates a Principal for the
// client: its name, roles and groups. The Principal is passed on in the context.
// Packages that need it take it from there, and never from a header.
//
// # Certificates
//
// A certificate names its owner in subject alternative names of type URI:
// graven://ROLE/NAME and graven://group/GROUP. The files are read again at each
// handshake, so that they can be replaced without a restart (see TLS). All
// connections use TLS 1.3. Sessions are not resumed, so each connection is
// authenticated again. Authority issues certificates for clusters without a public
// key infrastructure.
//
// # Revocation
//
// The file beside Files.CA whose name also has the ending .revoked lists revoked certificates. It
// need not exist. TLS.Verify and the configurations for clients refuse these certificates, and
// TLS.OnRevoked lets a server end their open connections.
//
// # Concurrency
//
// A Principal must not be changed once it is in a context. A TLS and the
// configurations that it returns may be used concurrently.
package identity
