// Package socket is the unix socket at which a gateway serves a volume, and the lock file beside
// that socket.
//
// # What it promises
//
// One process at a time holds the [Lock] of a path. The lock file keeps a [Record] for the next
// gateway on the socket: the writer that may be taken over at once, and the clients that wait.
// Only the socket's owner can connect, unless the socket is shared.
//
// # What it assumes
//
// The folder of the socket is emptied when the host restarts.
//
// # Concurrency
//
// [Lock.Last] and [Lock.Update] may be called from any goroutine.
//
// # On the medium
//
// The lock file is a Record in JSON, padded with spaces.
package socket
