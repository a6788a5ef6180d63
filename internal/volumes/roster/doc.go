// Package roster decides which clients may use a published volume.
//
// # What it promises
//
// A volume that is not shared has at most one writer, and during a live migration one joining client, which only reads.
// A client stays listed until it disconnects in order or an operator removes it, so an outage never gives its disk to another client.
// A client that has lost the disk is refused until an operator names it again.
//
// A client is a machine, and NBD does not say which of its programs has connected. So a disconnect in order is no proof that
// a guest has stopped, if the machine has lost another connection. Such a client becomes dormant: other clients may have the disk, and
// the dormant client may return until the disk changes.
//
// A host that connects by NVMe is an active client with a [Mapping].
//
// # What it assumes
//
// The caller stores each result only if the roster is still the one that it has passed.
//
// # Concurrency
//
// No function changes its arguments.
package roster
