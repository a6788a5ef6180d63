// Package refuse has the errors of package store, and the checks of IDs and names.
//
// # What it promises
//
// Each error wraps one of the kinds that package store publishes.
//
// # What it assumes
//
// Nothing.
//
// # Concurrency
//
// All functions may be called concurrently.
//
// # On the wire
//
// Nothing.
package refuse
