// Package grant signs and verifies grants. A grant is a token from the control plane
// that lets a client write a log in one epoch, or read the log's replicas. Clients
// present it to the daemons, which verify it without asking the control plane.
//
// # What it promises
//
// Verify accepts a token only if it is signed with EdDSA, the signing key is one of
// the given keys, and the claims are complete and well-formed. It accepts no other
// algorithm, whatever the token's header says.
//
// With TLS, a stolen grant is useless: the grant names the client's key, and the
// daemon compares it with the key of the connection.
//
// A grant's age is measured in periods that the control plane counts and tells the
// daemons, not by a wall clock (see Periods and CheckFresh). The age limit, and the
// retirement of a signing key (see Ring), apply only until the replica is fenced for the
// grant's epoch. After that, the grant is valid until the replica is fenced for a
// higher epoch, so that an outage of the control plane stops no writer.
//
// # What it assumes
//
// The daemon compares the claims with the request: cluster, log, epoch, nonce, replica
// and the client's key. It knows for which epochs its replicas have been fenced.
//
// # Concurrency
//
// All functions are safe for concurrent use. Keys and Rings must not be changed
// while they are in use.
//
// # On the wire
//
// A compact JWT (RFC 7519) with the header {"alg":"EdDSA","kid":…,"typ":"JWT"}
// and the claims cluster, log_id, epoch, nonce, replicas, rights, period, holder and
// client_key as Claims has them; a grant to read has no epoch and nonce. A key ID is
// the first 16 hexadecimal digits of the SHA-256 of the public key; a client key is
// all 64 of the SHA-256 of a SubjectPublicKeyInfo. The token is at most
// MaxTokenBytes long. A store grant has the claims cluster, volume_id, log_id, write, read, snapshots, owners,
// period, holder and client_key as StoreClaims has them.
package grant
