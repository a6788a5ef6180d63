// Package rdmaiotest tests that a provider of sessions does what rdmaio specifies.
//
// # What it promises
//
// [Run] takes a [Provider], which creates both sides of sessions, and tests the whole contract of
// rdmaio.Session: order, ownership of posted buffers, refusals, what ends a session and who is
// told, peers that stop answering, and fences. It posts real records, which also wrap around the
// end of the ring. All posted bytes lie in the rdmaio.Memory that the Hello names as its Mirror,
// LSN L at offset L modulo its size, so that a network card can send them.
//
// Tests may also use the parts alone. A [Replica] is a host with one replica in memory. It checks
// the bytes like a daemon does, whether they come by Write or are written by a card and reported
// by Arrived. A [Mirror] creates a writer's records. A [Recorder] records a session's callbacks.
//
// # What it assumes
//
// A provider whose two sides run on one machine. Link.Hold makes the connection stop carrying
// bytes; a provider that can't do that skips the tests that need it, and says so.
//
// The race detector does not see memory outside Go's heap. A buffer that is read too late shows
// in the bytes that arrive, so each test compares them.
//
// # Concurrency
//
// The tests run in parallel, each with its own replica and listener. Run returns when all have
// ended. A Replica and a Recorder may be used from any goroutine, a Mirror from one at a time.
package rdmaiotest
