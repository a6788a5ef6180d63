// Package rawsock reads and writes sockets without telling Go's scheduler.
//
// Package net announces each system call as one that might block, although its sockets never do. The
// announcement wakes the runtime's monitor thread whenever that sleeps, which it does in every process
// that waits for its peers most of the time. This wake-up costs more than the call.
//
// # What it promises
//
// A [Socket] has the results, errors and deadlines of its connection. It waits in Go's poller.
//
// [LimitSilence] ends a connection to a lost host, and none to a peer that only reads nothing.
//
// # What it assumes
//
// Linux, and a connection of package net.
//
// # Concurrency
//
// All methods may be called from any goroutine.
package rawsock
