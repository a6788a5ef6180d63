// Package lookup finds and reads a volume's checkpoints in its store, and says which errors mean
// that an object is lost.
//
// # What it promises
//
// A checkpoint is committed when a head of the log names it. Its second copy is stored only after
// that, and so proves it. The second copy of a snapshot's map proves it for the checkpoint after
// that map. A [Search] counts all these checkpoints, and those that its caller knows of. It never
// returns a map, whose empty table would make all objects garbage.
//
// Callers differ only in the options of a Search:
//
//	caller    Unproven        Lost                      NoFallback
//	check     Never           Damaged, Left, Refused    no
//	recovery  Never           Damaged, Left             no
//	adoption  OfLastGateway   Damaged                   no
//	audit     IfProvenIsGone  Damaged, Refused          yes
//	guard     Always          Damaged, Refused, Newer   no
//
// A recovery and an adoption give up what is newer than their checkpoint, so they pass over none
// that may be intact. TestWhichCheckpointIsNewest in package volume has examples.
//
// # What it assumes
//
// Objects never change, and their names are used once. See package volume/format.
//
// # Concurrency
//
// The package has no state.
package lookup
