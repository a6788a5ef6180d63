// Package httplog logs the errors that an HTTP server reports outside of requests, for
// example that it can't accept connections for lack of file descriptors, or that a TLS
// handshake failed.
//
// # What it promises
//
// Errors are logged at level WARN. Each kind of error is logged at most once a minute,
// with the number of suppressed ones, because such errors come in large numbers and
// port scanners can cause them at will.
//
// # What it assumes
//
// Two errors are of the same kind if their texts are equal up to the first digit or
// bracket, where an address usually begins.
//
// # Concurrency
//
// The logger may be used from any goroutine.
//
// # On the wire
//
// Nothing.
package httplog
