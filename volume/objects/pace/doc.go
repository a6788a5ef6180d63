// Package pace has background work give way to guests. It spreads the bytes of one request over time, so that a guest
// waits behind a piece of an object, and not behind all of it. It also lets all such work on a disk take turns.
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
// While a disk has guests, the workers that obey its [Clock] get a quarter of its time together; see turns.go.
//
// # What it assumes
//
// Nothing. A store may ignore the rate.
//
// # Concurrency
//
// A reader belongs to one goroutine. Readers with one context don't share the rate, but they share
// a governor's. All other types may be used from any goroutine.
//
// # On the wire
//
// Nothing.
package pace
