// Package throttle holds a volume's clients to its limits on requests and bytes a second.
//
// # What it promises
//
// In any interval, no more passes than the limit allows for that interval and one burst, plus one
// request. Waiting requests pass in the order of their arrival. New limits apply at once, also to a
// request that waits. Without limits, a request costs one atomic load.
//
// # Concurrency
//
// A [Throttle] is safe for concurrent use, except that only one goroutine at a time calls Set.
package throttle
