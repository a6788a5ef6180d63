// Package serving is a volume's gateway as its NBD clients see it, while the volume comes to this host and leaves it.
//
// # What it promises
//
// A [Gateway] obeys the volume's list of hosts, as package hostlist says. Clients stay connected whatever it does. Each of their requests
//
//   - is done by the volume, while this gateway has the log;
//   - or, if it is a read on the second host of a live migration, is done by the gateway on the first;
//   - or waits, until the gateway has opened the log for it;
//   - or is refused, if the client was left behind. The NBD server still answers FLUSH, so that QEMU can quit.
//
// A read on the second host, and a new client, wait until the log's replicas have said that no other gateway has opened it. A new client on
// a host that can't have the volume is refused, and told where that is.
//
// A client is left behind when a gateway on another host or socket has opened the volume, except for the other gateway of its live migration, or when a
// command has changed the disk. The client knows an older disk, so it is refused for as long as its process runs, also if the volume comes back. [Memory]
// lets the next gateway on the socket keep that rule. Clients whose process can't be seen can't be told apart: after one of them was left behind, all
// are refused until a later command lists the host.
//
// While the control plane is away, requests go where they went before.
//
// migration.go has the invariants and the steps of a live migration.
//
// # What it assumes
//
// One gateway at a time uses a socket and its Memory.
//
// # Concurrency
//
// [Gateway.Begin], [Gateway.Run] and [Gateway.Close] are called one after the other. All other methods may be called from any goroutine.
package serving
