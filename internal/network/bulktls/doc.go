// Package bulktls is TLS for connections that carry much data.
//
// # What it promises
//
// A [Conn] needs one system call for up to 256 KiB, and not one for each TLS record of 16 KiB.
//
// # What it assumes
//
// The protocol above it says where its data ends, since Close sends no alert.
//
// # Concurrency
//
// One goroutine may read while others write.
package bulktls
