// Package layout knows where the blocks of a volume are: in the log, in segments behind the last checkpoint, or in the map. It decides
// what is stored next, and what a head may say about it.
//
// It does no I/O, and has no lock, clock or goroutine, so each order of appended, stored, committed and merged can be a test. Its caller
// does all that, under one lock for all methods of a [Layout]; a [Segment] that is cut and a [Merge] are used without it.
//
// # The way of a change
//
//  1. [Layout.Appended]: it is in the log, where nobody reads it yet.
//  2. [Layout.Committed]: reads find it in the index of the log.
//  3. [Layout.Cut]: it belongs to a segment that is to be stored.
//  4. [Layout.Stored], [Layout.NextHead], [Layout.HeadCommitted]: the store has the segment, and a head in the log says so. Reads find
//     the blocks there, and the log needs them no more.
//  5. [Layout.NextMerge], [Layout.Merged], and the next head: the map has the references.
//
// A [Merge] also decides which objects are merged, since the map needs little of them ([Merge.Sparse], [Merge.Find], [Merge.Replace]).
// [Layout.Dropped] returns what no checkpoint names any more.
package layout
