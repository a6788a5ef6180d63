// Package pace spreads the bytes of one request over time. A guest's requests then wait behind a
// piece of an object, and not behind all of it.
//
// # What it promises
//
// A [Reader] passes its bytes on unchanged, and no faster than its context says.
//
// # What it assumes
//
// Nothing. A store may ignore the rate.
//
// # Concurrency
//
// A reader belongs to one goroutine. Readers with one context don't share the rate.
//
// # On the wire
//
// Nothing.
package pace
