// Package pace spreads the bytes of one request over time. A guest's requests then wait behind a
// piece of an object, and not behind all of it.
//
// # What it promises
//
// A [Reader] passes its bytes on unchanged, and no faster than its context says.
//
// A [Governor] sets the rate of rebuilds by the latencies of guests. It begins at [Floor], where it learns the usual
// latencies, and climbs to its ceiling. When a latency has doubled for half a second, it cuts the rate, and then raises
// it slowly. Latencies that stay high at the floor become the usual ones, so only the rebuild's own effect holds it
// back. Without guests, the rate is the ceiling.
//
// # What it assumes
//
// Nothing. A store may ignore the rate.
//
// # Concurrency
//
// A reader belongs to one goroutine. Readers with one context don't share the rate, but they share
// a governor's. A Governor and [Guests] may be used from any goroutine.
//
// # On the wire
//
// Nothing.
package pace
