// Package diskimage finds out whether a file is one whole disk, and in which format.
//
// # What it promises
//
// [Identify] and [Claim] look only at the bytes that they are given, and take any. [Probe] reads an image with qemu-img, and refuses one that refers to
// other files before qemu-img opens them.
//
// # What it assumes
//
// A raw disk has no signature, so it is what is left when nothing else matches. A guest can write any signature to its disk: callers need a way to
// say that a file is raw.
//
// # Concurrency
//
// The package has no state.
//
// # In files
//
// See the table of signatures in identify.go, and the partition tables and superblocks in claim.go.
package diskimage
