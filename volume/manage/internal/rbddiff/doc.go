// Package rbddiff reads and writes the file format of `rbd export-diff`, version 1: what a snapshot of a disk holds, or how it differs from
// an older one.
//
// # What it promises
//
// A [Reader] returns parts in ascending order that don't overlap and lie on the disk. What breaks these rules, or ends too early, is an
// [Error], which names the place in the file. It allocates nothing that a file merely claims to have.
//
// # What it assumes
//
// Parts come in ascending order. The rbd program writes them so, except for images with their own striping.
//
// # Concurrency
//
// A Reader or [Writer] belongs to one goroutine.
//
// # In the file
//
// All numbers are little endian. First comes the line "rbd diff v1", then, in any order and each at most once:
//
//	f  u32 length, name    the older snapshot; missing if the file has all that the disk holds
//	t  u32 length, name    the snapshot; missing if the file is of a disk that went on
//	s  u64 size            of the disk, in bytes
//
// Then come the parts, and one e at the end:
//
//	w  u64 offset, u64 length, data
//	z  u64 offset, u64 length    reads as zeroes
//	e
//
// A checked file goes on behind the end mark, where rbd stops reading:
//
//	"graven check v1\n"
//	16 bytes  ID of the older snapshot; without one, zeroes, or "block size\0\0" and that size as u32
//	16 bytes  ID of the snapshot
//	u32       CRC32C of all bytes before it
//
// See doc/dev/rbd-diff.rst in the ceph/ceph repository.
package rbddiff
