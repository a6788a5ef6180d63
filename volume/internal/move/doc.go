// Package move lets another store take a volume's objects over while the volume is used.
//
// # What it promises
//
// The volume's record lists one [Place], or two during a move: the last one is where the volume shall be. The newest head in the volume's log names the
// place that counts, so the move is done at the moment when a head names the other place. That is committed when the other place has each object to which
// the head leads. Neither a crash nor a lost answer nor an older record can leave a doubt about which place counts: the next gateway reads it in the log.
//
// The new place gets what the volume needs, see [Store.Measure], and not only what the former place lists.
//
// Until then, each object is stored in both places. One that the new place does not take in time is copied later, so that a slow or broken place can't stop
// the volume. Afterwards, the record gives the former place up, and then its objects are removed there.
//
// A volume never returns to a place that was given up: a former gateway may have been stopped while it removed objects, and go on later.
//
// # What it assumes
//
// The caller of [Store.Begin] is the volume's gateway: it has the volume's log open. Names of objects are used once. A place with several copies, such as a
// [mirror.Store], says which of them have everything.
//
// # Concurrency
//
// All methods may be called from any goroutine.
//
// [mirror.Store]: https://pkg.go.dev/github.com/gravenio/graven/volume/copies/mirror#Store
package move
