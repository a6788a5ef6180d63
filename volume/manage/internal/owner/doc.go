// Package owner claims jobs from the control plane, renews the claims, and reports progress and
// outcome. It does not know what a job does: its caller supplies the [Work].
//
// # What it promises
//
// Work ends as soon as the owner learns that its claim has ended, that a client has cancelled the
// job, or that the job's volume is unavailable. The owner reports an outcome only after the work has
// returned. An owner that stops gives its jobs back. A [Loop] logs nothing above the level debug
// while servers have no jobs.
//
// # What it assumes
//
// Work can be repeated by another owner after an interruption at any point.
//
// # Concurrency
//
// A Loop calls its Work from several goroutines. The methods of a [Claim] may be called from any
// goroutine.
//
// # On the wire
//
// See the operations claimJob and reportJob in package openapi.
package owner
