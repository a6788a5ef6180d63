// Package promise has the rules by which a log's writer knows that no successor has opened the log, without asking the
// replicas for each read.
//
// # What it promises
//
// While [Left] is positive for a writer, no writer of a later term has opened the log. The rules are these:
//
//  1. A replica records a promise before it checks that the session is still the writer's. The answer to that request
//     then carries the promise, and the writer counts it from when it sent the request, less a fifth.
//  2. A fence ends the former writer's sessions at once, but its answer waits until all promises to other terms have
//     run out or were returned.
//  3. A writer returns a promise only after it has forgotten the promise.
//  4. An agent that has just started does not know its promises, so it acts as if it had given one.
//  5. A writer needs the promises of an ack quorum, and of both sets during a replacement. Each open hears one of them.
//
// docs/internals/protocol.md has the argument, and package replog/sim checks it.
//
// # What it assumes
//
// The rate of each host's clock is wrong by at most a tenth. If a writer's monotonic clock stands still, as in a
// suspended machine, its time of day goes on.
//
// # Concurrency
//
// The package reads no clock, and has no lock.
//
// # On the wire
//
// Nothing; see package rdmaio/tcp.
package promise
