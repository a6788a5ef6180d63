// Package restores finds out what a restored etcd has forgotten: replica sets, writers, clones and
// names.
//
// # What it promises
//
// Nothing is fenced or deleted because a record from a backup lacks it. The documentation of package
// store has the rules, under "Restored records".
//
// # What it assumes
//
// Package store keeps the Table up to date, and documents the errors of the calls that it delegates.
//
// # Concurrency
//
// Service and View are safe for concurrent use. A method of Table needs the view's lock.
//
// # On the wire
//
// The records of package schema.
package restores
