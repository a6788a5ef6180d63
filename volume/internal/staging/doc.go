// Package staging is how a volume writes large writes straight into their future segment.
//
// A stage is an object of kind t that is written in pieces. The volume appends a small record for each
// piece, and later has the stage linked to the name of a segment. So a copy's disk gets the data once,
// and the log does not get them at all.
//
// # What it promises
//
//  1. A piece gets its record only when each copy of a complete set, on at least two daemons, has it durably.
//  2. The record's LSN orders the write. A piece without a record is garbage.
//  3. In any doubt the stage ends, and the write takes an ordinary record: a late or full disk, a change of
//     the copy set, a move. Folders and S3 have no stages of their own.
//  4. Each block of a stage is written once, by one gateway. A new stage begins a new segment. A stage
//     is linked only to a segment that has all of its records.
//  5. The gateway keeps the data in memory until a head covers their records. Reads never use a stage,
//     and a copy that can't link it gets the segment's bytes.
//  6. An open loads each block from any copy in which its checksum matches. A block of which every remaining copy
//     returns wrong bytes is damaged, never old. A silent copy, or a missing or unreadable file, may return: the
//     open waits or fails, and only an operator gives these blocks up.
//  7. The volume needs a stage like any object, until a committed head covers its last record. By rule 3 the
//     stage does not change any more when another copy or store gets it. Rebuilds and moves can't verify a
//     stage, so they wait for the open, and take the recorded pieces from the gateway's memory.
//
// # What it assumes
package staging
