// Package jobs creates, offers, claims and ends the jobs of volumes.
//
// # What it promises
//
// A job has one owner at a time, and a former owner changes nothing. The documentation of package
// store has the rules that make a repetition safe, under "Jobs".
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
package jobs
