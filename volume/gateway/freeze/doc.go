// Package freeze has a guest's file systems frozen for a snapshot, and thawed again.
//
// A gateway has no rights on guests. So it asks the [Freezer], a service of root on its host, which runs hooks.
//
// # What it promises
//
// A guest that a hook may have frozen is thawed: when its last gateway says so or disconnects, and after MaxFrozen at
// the latest. A failed thaw is repeated until it succeeds. The freezer notes each guest in a file before the freeze,
// so after its own death its successor thaws the guest. The volumes of one guest share one freeze.
//
// # What it assumes
//
// A service manager restarts the freezer, and first ends its hooks. The files last as long as the host's guests.
//
// # Concurrency
//
// A [Guest] belongs to one goroutine.
//
// # On the wire
//
// A gateway sends the lines "freeze VOLUME", "check" and "thaw". The answer to each is the line "ok", or "error " and
// a text. A thaw is answered when the guest's other gateways have asked for it, too. A thaw that has failed twice gets
// a second answer when it has succeeded. So does one that finds the guest thawed already, which is an error. The line
// "watch VOLUME" gets the answers of a thaw, and causes none.
package freeze
