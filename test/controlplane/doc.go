// Package controlplane runs etcd, a store and an API server within a test's process.
//
// # What it promises
//
// A control plane has read etcd's state when [Start] or [Open] returns, and listens on a loopback
// port. It discards its messages unless the options name a logger. [Plane.Close] ends the server,
// the store and etcd in this order, and returns their errors. A test may close [Plane.Etcd] earlier
// to see the server without etcd.
//
// # What it assumes
//
// It starts no agents. Package testcluster adds three.
//
// # Concurrency
//
// Parallel tests may share the fields of a [Plane]. Only one goroutine may call its methods that
// stop, restart or close.
package controlplane
