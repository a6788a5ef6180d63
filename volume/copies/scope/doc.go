// Package scope decides what a clone may read of the volume from which it was cloned.
//
// # What it promises
//
// [Guard.Allows] accepts the snapshot's own checkpoint, the objects with pages of its map, and the objects with a block to which that map leads. It
// refuses every object with blocks that were written after the snapshot. While a part of the map can't be read, it accepts the objects from before
// the snapshot to which that part may lead: damage in the origin must not take blocks from a clone that has its own pages for them.
// In an accepted object, it masks the blocks to which the map does not lead.
//
// [Guard.Excerpt] returns what a clone's first gateway needs of any other checkpoint. It has no map, no later object and no other snapshot.
//
// The guard learns everything from the copy that is read and from the volume's first part, so it needs only the snapshot's ID, whichever release has made the clone. It examines an
// object once; further reads cost one lookup in memory.
//
// # What it assumes
//
// The newest checkpoint lists each snapshot that a clone needs. No merged object has blocks from both sides of a
// snapshot; see package volume/internal/layout.
//
// # Concurrency
//
// A [Guard] may be used from any goroutine. It decodes one checkpoint at a time.
//
// # On media
//
// Nothing. It reads the objects of package volume/format.
package scope
