// Package kube is a small client of the API of Kubernetes, with the few fields of its objects that Graven reads.
//
// # What it promises
//
// A request ends within 20 s. A refusal is an error for which [Refused] returns the status.
//
// # What it assumes
//
// Callers poll: there are no watches, and no cache.
//
// # Concurrency
//
// A [Client] may be used from any goroutine.
//
// # On the wire
//
// JSON over HTTPS, with the token of the pod's service account. Graven's field manager is named graven.
package kube
