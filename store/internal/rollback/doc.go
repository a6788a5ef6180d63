// Package rollback keeps the cluster's identity, and detects that etcd was rolled back or replaced.
//
// # What it promises
//
// A new cluster generation starts before any answer of such an etcd is used. The documentation of
// package store has the rules, under "Cluster generations".
//
// # What it assumes
//
// Each linearizable request passes its answer to the check from [Detector.Expect].
//
// # Concurrency
//
// A Detector is safe for concurrent use.
//
// # On the wire
//
// The records of package schema.
package rollback
