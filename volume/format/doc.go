// Package format defines how a volume looks as bytes: the records in its log, and the
// objects in its store.
//
// # What it promises
//
// Pure functions over bytes: no I/O, no clock, no state. Decoding never panics, and never
// allocates more than a small multiple of the bytes that it is given, or the 64 MiB
// that the references of a short checkpoint with a correct checksum can stand for. Each block of an
// object can be checked alone, so that a reader fetches only what it needs.
//
// # What it assumes
//
// The log protects its records by checksums of its own (see pmemlog/format). Objects are
// written once, whole, and never changed.
//
// # Concurrency
//
// Functions may be called from any goroutine. A [Builder] belongs to one.
//
// # Versions
//
// Every volume is written in version 3. A volume of version 1 or 2 gets a head of version 3 at its open, and its older
// objects are read as they are. Version 2 has added fronts, merged objects and snapshots to version 1. Version 3 has
// added staged writes: a record, a kind of object, and segments whose extents are in any order. Its other objects have
// the encoding and the number of version 2. Compressed objects have the version 4; see [CompressedVersion]. All
// integers are little endian. Offsets and lengths on the disk are multiples of
// [BlockSize]. What is zero here is reserved, and another value there is another version.
//
// The metadata of a log record, 16 bytes:
//
//	0   u8   operation: 1 write, 2 zero, 3 head, 4 change of a snapshot, 5 staged write
//	1   u8   zero
//	2   u16  zero
//	4   u32  length in bytes
//	8   u64  offset in bytes
//
// A write has the data as its payload, and a staged write their place, see [Staged]. A zero has no payload: its range reads as zeroes. A
// head has no range, nor has the change of a snapshot, see [SnapshotChange]. A head's payload says what in the store belongs to the disk:
//
//	0    u32  magic "GVHD"
//	4    u32  version; 3 is version 2 with changes of snapshots; plus 256 with more than 4 stores; plus 512 for a volume of version 3
//	8    u64  size of the disk in bytes
//	16   u64  upto: the store holds all records below this LSN
//	24   u64  number of the last segment
//	32   the checkpoint's number, epoch and nonce, u64 each; zeroes without one
//	56   u32  number of stores, 1 to 1281
//	60   u32  number of writers, 0 to 32
//	64   the stores' UUIDs, 16 bytes each
//	     writers of the segments behind the checkpoint: u64 their first segment, u64 epoch,
//	     u64 nonce
//	     since version 2: epoch and nonce of the last segment, u64 each, and the u64 number of changes of snapshots, up to 128
//	     these changes: u64 LSN after the record, u64 the last segment before it, u32 length, and the payload of the record
//
// Objects are named <volume UUID>/<kind>/<number>-<epoch>-<nonce>, the three as 16
// hexadecimal digits. Epoch and nonce are those of the writer, so no name is used twice.
// Kinds are s (segment: blocks of the disk), p (pages of the map), c (checkpoint) and, since version 2, m (merged: what is
// left of several segments, with the references that it had there). An object of kind d has the same bytes as the checkpoint of its number. One of
// kind t (stage) has blocks where a segment will have them, and nothing else that counts. Any
// other object is
//
//	a front       since version 2: u32 CRC32C of reference (u64) and stored bytes of each block; for kind m the u64
//	              references; in version 4 the u32 ends of the blocks; and zeroes up to a multiple of 4096 bytes
//	n blocks      4096 bytes of content; in version 1 with the same u32 CRC32C, and u32 zero. In version 4, a shorter
//	              block is in the block format of S2, and zeroes up to a multiple of 4096 bytes follow the last block
//	a directory   24 bytes for each extent: u64 place, u64 reference of its first block, u32
//	              blocks, u32 index of the first block in the object; 0xffffffff for an
//	              extent of zeroes, which has no blocks and the reference 0
//	a trailer     192 bytes, see [Trailer]
//
// A place is a block of the disk, or the number of a map page. Extents are in the order of
// their places and don't overlap; in an object of kind m they are in the order of their references, and in a segment of version 3 in the order of their blocks. A checkpoint has its content in place of blocks and a
// directory, see [Checkpoint].
//
// A reference, u64, names a block in the store for ever: bits 0 to 10 are the block's
// number in a segment, bits 11 to 62 the number of the segment, and bit 63 is set for map
// pages. 0 is a hole, which reads as zeroes. 1 is a block that was lost.
//
// The map has two levels. A page is a block of 512 references, for 2 MiB of the disk. The
// checkpoint has a reference for each page.
package format
