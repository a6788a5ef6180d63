// Package needs says which objects a volume needs, so that a copy can be measured against that and not against another copy.
//
// # What it promises
//
// A [Set] comes from one of three sources, by what the caller knows:
//
//   - The volume's gateway has the newest head of the log: [OfHead].
//   - An agent has only its own copy, and the checkpoint and the last segment that the gateway has reported: [OfCopy].
//   - A deleted volume has no log, and its checkpoint also names objects that no clone needs and that were removed. Only the maps of the snapshots that
//     are kept for clones say what is needed: [OfDeleted].
//
// A set has only the volume's own objects. Those that a clone shares belong to the set of the volume that wrote them.
//
// An object that can't be read, and that would lead to others, is part of the set, and the others are not: the set is partial until that object is repaired.
//
// # What it assumes
//
// Objects never change, and their names are used once. See package volume/format.
//
// # Concurrency
//
// A Set does not change, and may be used from any goroutine.
package needs
