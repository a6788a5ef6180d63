// Package nvmetarget offers mapped volumes to hosts by NVMe over TCP. It reaches a volume as an NBD client of its
// gateway, through package nbdproxy.
//
// # What it promises
//
// A host connects one controller to each of several agents. Each controller is a *path* to the same disk. A host
// repeats a write on another path as soon as it gives a controller up, and the first copy of that write may arrive at
// any later time. That copy never lands on newer data, whatever the clocks say; path.go has the rules.
//
// The loss of a gateway or of a path gives no I/O error to a host with native multipath. Any other host loses its
// controller, and reconnects. A controller ends when its keep-alives stop.
//
// A violation of the protocol ends only its connection. A connection has 10 s to authenticate, and
// takes less than 64 KiB of memory until then. An I/O queue takes up to 3.5 MiB. The limits of [nbdproxy.Census] apply.
// Discovery needs no key, and may have only a quarter of the connections.
//
// # What it assumes
//
// The gateway takes all connections of a mapping for one client: it closes and drains the former connection before it
// accepts the next. A host sends one Asynchronous Event Request at a time, and only on a controller whose commands it
// has not given up, as Linux does.
//
// # Concurrency
//
// [Target.Serve] calls its [Mappings] from many goroutines. Each connection has a goroutine that reads its commands. A
// connection to a gateway has another one, which sends the completions.
//
// # On the wire
//
// See package nvmewire. A controller has one namespace, and one I/O queue of 128 commands. Data travels in clear text.
package nvmetarget
