// Package relay lets the gateway on the target of a live migration read a disk from the gateway that has the volume's log.
//
// # What it promises
//
// A [Server] serves only the client with the key that it was told, and a [Client] reads only from the server with the key that it was told. Nothing
// can be written. A server keeps up to 64 MiB for the reads that run.
//
// # What it assumes
//
// Each gateway learns the other's key from the control plane, which has checked that it may use the volume. So no certificate authority is needed, and
// the connection is encrypted in clusters without TLS, too.
//
// # Concurrency
//
// All methods may be called from any goroutine.
//
// # On the wire
//
// HTTP/1.1 over TLS 1.3, with self-signed certificates on both sides. A key is named by the SHA-256 of its SubjectPublicKeyInfo.
//
//	GET /v1/disk    with a header Range: bytes=FIRST-LAST, for up to 32 MiB
//
// The answer has the status 206 and the bytes, 422 if they can never be read, or 503 if this gateway can't read them now.
//
//	GET /v1/allocation    with such a header, for any length
//
// The answer has the status 200 and up to 8192 parts from the range's beginning, or a status as above. A part is its length in 8 bytes, big endian,
// with the highest bit set for a hole.
package relay
