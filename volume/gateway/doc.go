// Package gateway assembles a volume's gateway: it opens the stores, the log and the volume, and
// connects them to the control plane.
//
// [Cluster.Use] opens a volume for one operation, in a [Mode]. [Cluster.Start] returns a [Server],
// which serves a volume over NBD, and opens it each time that it comes to this host.
//
// # What it promises
//
// Each open fences all earlier gateways of the volume. A gateway takes the log from a live writer
// only if that writer is its own crashed predecessor on the same socket, a background repair, or
// the target of an explicit takeover. In the mode [Rewrite], a volume is not opened while a guest
// or an attached disk may wait for a gateway. A volume with an unfinished import is not served.
//
// # What it assumes
//
// This host reaches the volume's stores, and has memory for the ring of the volume's log.
//
// # Concurrency
//
// One goroutine opens and closes a [Gateway]. Its Volume may be used from any goroutine.
//
// # On the medium
//
// A volume in a folder or a bucket has a description beside its objects; see package
// internal/volumes/description. Package volume/gateway/socket describes the lock file.
package gateway
