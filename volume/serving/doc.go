// Package serving is a volume's gateway as its NBD clients see it, while the volume comes to this host and leaves it.
//
// # What it promises
//
// A [Gateway] obeys the volume's list of hosts, as package hostlist says. Clients stay connected whatever it does. Each of their requests
//
//   - is done by the volume, while this gateway has the log;
//   - or, if it is a read on the second host of a live migration, is done by the gateway on the first;
//   - or waits, until the gateway has opened the log for it;
//   - or is refused with [ErrElsewhere], once another host has the volume. The NBD server still answers FLUSH, so that QEMU can quit.
//
// A read on the second host, and a new client, wait until the log's replicas have said that no other gateway has opened it. A new client on
// a host that can't have the volume is refused, and told where that is.
//
// A client that was served here knows the disk as it was then. While its process runs, the gateway does not enter its host again after another one
// has had the volume. [Memory] lets the next gateway on the socket keep that rule.
//
// While the control plane is away, requests go where they went before.
//
// # What it assumes
//
// One gateway at a time uses a socket and its Memory.
//
// # Concurrency
//
// [Gateway.Begin], [Gateway.Run] and [Gateway.Close] are called one after the other. All other methods may be called from any goroutine.
package serving
