// Package softcard simulates RDMA network cards in software, for tests of lanes (RDMA
// queue pairs). It can also simulate faults.
//
// # What it promises
//
// The simulated card follows the contract of rdmaio/card, but behaves as unfavourably as
// that contract allows:
//
//   - Data arrives in pieces.
//   - A local completion may come before or after the peer sees the data, and after the
//     peer's answer.
//   - The card may read a request's memory until its completion. If the memory changes
//     before, the card fails the test.
//   - After an error, some of the further requests complete as flushed, and some never complete.
//
// # What it assumes
//
// Both ends of a queue pair are in the same process and the same [Fabric].
//
// # Concurrency
//
// All methods of Fabric may be called from any goroutine. Random choices depend on the
// seed, but runs with the same seed can still differ because of goroutine scheduling.
package softcard
