// Package spread offers the parts of a volume as one [objects.Store], so that a volume can be larger than a disk.
//
// # What it promises
//
// A volume has 1 to 256 parts. Each is a copy set with the rules of package mirror. The first part has the checkpoints and
// the pages of the map, so agents and tools know where to find them. Segments, merged objects and stages go to any part;
// the segment of a stage goes to the same part first.
//
// No table says which part has an object. Objects never change, and no name is used twice, so any part that has the name
// has the right bytes. An index in memory remembers where a name was stored or listed.
//
//  1. A PUT goes to one part. If it fails there, it may go to another part, and may have left a stray: the right bytes on too
//     few disks. Only a successful PUT counts as stored.
//  2. A new part is registered, and has a complete copy, before it takes an object. Until then it is pending, and nobody asks it.
//  3. Each head in the log names the complete copies of all parts.
//  4. The registered list of parts is complete if the first part has a complete copy. After a restore of etcd, the request
//     that registers such a copy also names the parts that the head or this gateway knows. Without a log, daemons' reports count.
//  5. An object is absent only if every part says so. Any client but the volume's gateway also needs a complete list of parts,
//     read after the request began.
//  6. A DELETE goes to every part to which the name was sent or in which it was seen. Nothing is deleted as a duplicate.
//  7. A listing covers all parts, or fails, and has each name once.
//  8. A part must have the needed objects that were seen in any of its copies. A repair takes their bytes from any part. The
//     first part searches for the objects that were seen nowhere. While there are any, no part drops a copy that it could not list.
//
// Parts are only added. A recovery can give up a part of which no copy can be read; the volume then has holes,
// until a later recovery finds the part again.
//
// Each job has a type, in the file of that name:
//
//	directory  the registered parts, and all requests to the control plane
//	family     the parts of one volume
//	index      which part has which object
//	part       one copy set, and what it needs to know of the other parts
//	grower     which part takes an object, and when a part is added
//	fills      the turns and the rate of rebuilds
//
// # What it assumes
//
// The same as package mirror.
//
// # Concurrency
//
// All methods may be called from any goroutine.
package spread
