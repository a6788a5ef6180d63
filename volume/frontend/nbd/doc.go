// Package nbd serves a disk and its snapshots over the Network Block Device protocol, which QEMU, the Linux kernel and many tools speak.
//
// # What it promises
//
// A request is answered when the disk has done it; a write is durable then, so FLUSH and FUA cost nothing. Requests
// run concurrently. A client that breaks the protocol loses its connection, and no other. Requests to the disk may use up to
// Options.Memory bytes, and those to snapshots half as much; beyond that, sockets are not read.
//
// The snapshot monday of the disk v1 is the export v1@monday, which can only be read. Backup tools can ask which parts of it hold data,
// and which may have changed since an older snapshot. It is open from when a client asks for it until the client chooses another export or
// leaves. Clients of snapshots and those of the disk don't wait for each other.
//
// What a client has sent before it disconnects is done, although it may not wait for the answers. What a killed client has left in
// its socket is not. When a client connects to the disk, it waits until all that clients which have gone by then have requested has taken
// effect, or never will; for 10 s at most, then their connections are ended.
//
// Linux takes every error for EIO, and its file systems then lose what they were writing. So a request for which the disk has no space
// is repeated, unless the client has asked for structured replies, as others do. The disk must take its time to refuse one.
//
// # What it assumes
//
// Whoever can connect may read and write the disk, and read its snapshots: the listener is a unix socket that only its owner can open, or
// on loopback. The gateway of a published volume instead has a listener whose connections admit their own clients (proxied.go).
//
// # Concurrency
//
// The methods of the disk and of snapshots are called from many goroutines. [Serve] may be called once for each listener.
//
// # On the wire
//
// Fixed newstyle negotiation with the options EXPORT_NAME, ABORT, LIST, INFO, GO, STRUCTURED_REPLY, LIST_META_CONTEXT and
// SET_META_CONTEXT; then the commands READ, WRITE, DISC, FLUSH, TRIM, WRITE_ZEROES and BLOCK_STATUS. Only READ and BLOCK_STATUS get
// structured replies. See the protocol's description in the NetworkBlockDevice/nbd repository, doc/proto.md.
//
// BLOCK_STATUS works in the context base:allocation and, for a snapshot, in qemu:dirty-bitmap:OLDER for each older one, as with QEMU's
// server. A client can choose up to 16 of them. Lists name the newest 1024 snapshots.
//
// # The client
//
// A [Client] reads exports of this server, and of others that have structured replies and base:allocation, such as qemu-nbd. A [Link] is a
// connection for Linux, or for a [Forwarder], which also writes and outlasts servers.
package nbd
