// Package volume is the gateway of a block volume: it keeps a disk in a replicated log and in a store of
// immutable objects.
//
// # What it promises
//
// A write is committed in the log, on an ack quorum of replicas, when [Volume.Write] returns nil. Log and
// store together always hold exactly what was acknowledged, whatever crashes between two steps. The store alone
// holds what the disk was at one moment, usually seconds ago; a full store may lack blocks that were trimmed later. A block that can't be read is an error
// ([ErrDamaged]), never zeroes.
//
// Each change passes these steps, in this order:
//
//  1. It is appended to the log. When it is committed, it enters the index, in the order of LSNs, and the
//     caller gets its answer. Reads see only what is committed.
//  2. Committed changes are packed into a segment: the newest content of each block that they touch.
//  3. When the segment and all before it are durable, a head in the log says so. Then reads find the blocks
//     in the store, and the log is trimmed.
//  4. From time to time the references to new segments are merged into the map, whose pages are stored too,
//     and a head names the new checkpoint.
//
// Each checkpoint frees space: objects that hold little of the disk are merged, and what the checkpoint no longer names is
// deleted when a head names it. With [Options.Reports], it must also be on record elsewhere. An open deletes what crashes and
// earlier gateways have left.
//
// [Open] reads the newest head, the checkpoint and the directories of the segments after it, and the records
// that no segment has. A writer that another one has fenced can't commit a head, and no name in the store is
// used twice, so whatever it still stores is ignored.
//
// A read asks the store for all its parts at once, and a sequence of reads is read ahead of. When a burst of requests is over, the volume gives back
// its memory; [Options.Memory] bounds that.
//
// Package volume/layout decides all that, without I/O. This package carries it out.
//
// # What it assumes
//
// The caller has opened the log, and closes it after the volume. Nothing else writes to the log. The store is as
// safe as the data shall be: when the log is trimmed, its replicas no longer have the data.
//
// # Concurrency
//
// All methods may be called from any goroutine. Overlapping writes take effect in the order in which the log
// has them.
//
// # On media
//
// See package volume/format.
package volume
