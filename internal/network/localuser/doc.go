// Package localuser keeps a machine's other users away from a listener that does not authenticate its clients.
//
// # What it promises
//
// A [Guard] admits a TCP connection from this machine only if the peer's socket belongs to root, to this process's
// user, or to a member of this process's group. It refuses a peer that has closed its socket, since the kernel shows
// such a socket as root's. A refused peer is told the cause, in the listener's own protocol.
//
// It admits a connection from another machine or network namespace, unless that has arrived on loopback. Only a
// listener beyond loopback gets such connections, and its operator has chosen that.
//
// # What it assumes
//
// Linux. It asks the kernel by sock_diag, and reads /proc/net where a kernel or a sandbox lacks that.
//
// # Concurrency
//
// One goroutine calls a guarded listener's Accept. Any goroutine may call Close.
package localuser
