// Package format defines the bytes of Graven's replicated log: records, header slots and
// watermark lines. It also says what a scan of these bytes proves.
//
// # What it promises
//
// The package consists of pure functions over bytes: no I/O, no clock, no goroutine, no
// state. The agent, the writer and the simulation read the same bytes with the same code,
// so they can't disagree on what a replica holds. Decoding never panics, never reads past
// its input, and never allocates memory because of a length that the bytes claim.
//
// # What it assumes
//
// Only two write to a region: the agent's CPU, and writers that encode records with this
// package and have fenced the replica. Capacities and record sizes are multiples of
// [Align].
//
// # Concurrency
//
// Functions may be called from any goroutine. The values, such as a [Ring], have no lock of
// their own.
//
// # Terms
//
// The acknowledged watermark is the position up to which a replica has acknowledged the
// log. Code calls it Hint, and the line that stores it a hint line. A seal is the record
// that starts an epoch. A suspect is a replica that has lost records which it, or an ack
// quorum, once had.
//
// # Version 1
//
// The layouts below are frozen as version 1. Records, header slots and hint lines each have
// their own version. To give a meaning to bytes that are zero here takes a new version. The
// golden files in testdata are version 1 byte for byte. All integers are little endian.
//
// A replica's region:
//
//	0      header slot A                     4096 bytes
//	4096   header slot B                     4096 bytes
//	8192   hint page: line A at 0, line B at 512; the rest is zero
//	12288  ring                              capacity bytes
//
// A record starts at ring offset LSN mod capacity. It never wraps: a pad record fills the
// end of the ring.
//
//	0   u32  CRC32C of bytes 4 to 64+length (the rest of the header, the payload)
//	4   u32  CRC of the record before it: the chain
//	8   u16  magic 0x6772
//	10  u8   version, 1
//	11  u8   kind: 1 data, 2 pad
//	12  u32  flags, zero
//	16  u32  payload length in bytes, 1 MiB at most
//	20  u32  reserved, zero
//	24  u64  LSN
//	32  u64  epoch of the writer
//	40  u64  commit LSN known to the writer when it wrote
//	48  16 bytes of the caller's metadata
//	64  payload, then zeroes up to the next multiple of 64
//
// No checksum covers the zeroes after the payload. A torn write may leave a valid record
// with older bytes there, so no code reads or compares them.
//
// A header slot. Of the two, the valid one with the higher generation counts:
//
//	0    u64  magic "GRVNSLOT"
//	8    u32  version, 1
//	12   u32  number of seals, 0 to 32
//	16   u64  generation
//	24   cluster ID, 40 log ID, 56 replica ID: 16 bytes each
//	72   u64  capacity of the ring in bytes
//	80   u64  fenced epoch, 88 u64 its nonce
//	96   u64  trim LSN, 104 u64 epoch and 112 u32 CRC of the record that ends there
//	120  u64  epoch and 128 u64 LSN of the acknowledged watermark
//	144  u32  number of replicas in the newest seal's set, 0 to 7
//	152  7 replica IDs of 16 bytes
//	264  32 seals of 40 bytes: u64 epoch, u64 nonce, u64 T, u32 CRC of the
//	     record before T, u32 zero, u64 version of the replica set
//	4092 u32  CRC32C of bytes 0 to 4092
//
// A hint line. It counts only with the header generation that it names, so one header write
// replaces both the seals and the watermark:
//
//	0   u32  magic "GHNT"
//	4   u32  CRC32C of bytes 8 to 64
//	8   u64  header generation
//	16  u64  sequence number; of the two lines the higher one counts
//	24  u64  epoch and 32 u64 LSN of the acknowledged watermark
//	40  u32  version, 1
//	44  zeroes
//
// # Other versions
//
// A program must neither misread nor overwrite what a newer version has written. So the
// following stays in every version:
//
//   - A record has its CRC, the chain, magic, version, length, LSN, epoch and commit LSN
//     where they are now. The CRC covers bytes 4 to 64+length. The record has 64+length
//     bytes, rounded up to 64, and never wraps. The length is 1 MiB at most. So a scan can
//     check everything it needs in a record of any version.
//   - A header slot has its magic, version and CRC where they are now, over 4096 bytes.
//   - A hint line has its magic, CRC, generation and version where they are now, over 64
//     bytes, and a header write invalidates it.
//
// A record may be valid except for its version, or for a kind, flags or a reserved field
// that version 1 does not have. Then another version wrote it, and [Scan] fails with
// ErrVersion. Torn or outdated bytes only end the log, because their CRC, LSN or chain
// doesn't match. A complete record of any version after the end of the log is evidence of
// what was committed.
//
// A complete header slot or hint line of another version is always refused, with one
// exception: a hint line of an older header generation is invalid whatever its version. So
// a newer program can prepare a downgrade by writing both header slots in a version that
// this one reads.
//
// A program writes a later version only for data that needs it, and only when all programs
// that read that pool or log can read the version. For records these programs are the log's
// writer and all its replicas: a protocol version of rdmaio says which records a session may carry.
//
// # What a scan proves
//
// A record is valid at LSN L if its CRC matches, it names LSN L, it carries the CRC of the
// valid record before it, and its epoch is high enough: not lower than that of the record
// before it, nor than that of any matching seal at or below L.
//
// The LSN rejects records of an earlier lap. The chain rejects records whose predecessor
// was lost in a power cut. The epoch rejects what an older writer left after the point
// where a newer one continued. [Scan] says where a log ends, and how a scan tells lost
// records from the end of the log.
package format
