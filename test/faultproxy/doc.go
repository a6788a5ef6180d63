// Package faultproxy is a TCP proxy for tests that injects network faults: it delays
// data, closes connections, holds data back, and flips bits.
//
// # What it promises
//
// A [Proxy] forwards data between the clients that connect to [Proxy.Addr] and its
// target, with separate [Faults] for each direction. The position of a fault is a byte
// offset in the connection, not a time, so that it is the same in every run. When the
// test ends, the proxy closes all connections and waits for its goroutines.
//
// # What it assumes
//
// Client and target use the loopback interface.
//
// # Concurrency
//
// All methods may be called from any goroutine. New faults apply to the next bytes, also
// on open connections.
//
// # On the wire
//
// Nothing of its own.
package faultproxy
