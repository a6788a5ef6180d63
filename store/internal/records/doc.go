// Package records reads logs and volumes for transactions, and has the steps that several subjects
// share.
//
// # What it promises
//
// Reads are linearizable. A check that takes a transaction adds the comparisons that keep its verdict
// true.
//
// # What it assumes
//
// The caller compares each other record on which it decides.
//
// # Concurrency
//
// A Reader is safe for concurrent use. What it returns belongs to one attempt.
//
// # On the wire
//
// The records of package schema.
package records
