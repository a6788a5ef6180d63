// Package rdmaio defines the sessions by which a client, the log's writer or a reader, reaches
// a replica on a daemon: Write and Flush, Read, and a few small requests. Two packages provide
// them. rdmaio/tcp always works. rdmaio/verbs adds a lane: an RDMA queue pair by which the
// client's network card writes records into the replica's ring. This page holds for both, and
// rdmaio/internal/rdmaiotest tests it.
//
// # What it promises
//
// A [Session] talks to one replica, in order: posts and requests take effect at the daemon in
// the order of the calls. A completion ([Events].Flushed) covers only bytes that the daemon's
// medium can no longer lose; their mere arrival is never reported. A session that breaks reports
// the reason once and can't be used any more. The client then connects anew, fences the replica,
// and posts again what was not completed. Posting the same bytes at the same place again changes
// nothing.
//
// Both sides use the errors of this package; test for them with errors.Is. [ErrLost] stands for
// every failure that a new session may cure.
//
// # Ownership of posted buffers
//
// [Session].Post takes segments by reference and never copies them. From the call on they belong
// to the session: its goroutines or a network card may read them at any time. They belong to the
// caller again when a completion covers them or when Close returns, whichever comes first. Until
// then they must not change, or the replica would get bytes that fail their checksums. Neither
// the end of the session nor an error of Post returns them; only Close does. The slice that lists
// the segments may be reused as soon as Post has returned.
//
// If a card reads them, segments must lie in the [Memory] that the Hello names as its Mirror, LSN
// L at offset L modulo the capacity.
//
// Bytes that a listener passes to a [Target] in Write belong to the listener again when Write
// returns.
//
// # What the daemon checks
//
// Everything: it trusts nothing that a client sends. It checks term, order, chain and bounds, and
// acknowledges only bytes that it has checked and made persistent.
//
// By TCP it checks the bytes before it changes the ring. By RDMA the client's card writes the ring
// directly, so the same checks come after the bytes have landed: bytes that fail them don't count,
// but what they have overwritten is gone. Only the writer's own rule then keeps a lap of the ring
// from overwriting records that the replica still needs (I5 of docs/internals/protocol.md). This is a
// question of bugs, not of rights: a writer may reset its log anyway. A lane reaches only the bytes
// of its ring, and none once another writer has fenced the replica.
//
// # What it assumes
//
// The bytes are whole records of pmemlog/format, which carry checksums. The client stays within the
// ring: it never has more bytes posted and not completed than the ring's capacity.
//
// # Concurrency
//
// See [Session], [Events], [Inbox] and [Target].
//
// # On the wire
//
// The messages are this package's types, and the errors have the numbers of [Code]. The providers
// frame them, and document the frames.
package rdmaio
