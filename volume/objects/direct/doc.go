// Package direct reads objects on this host past the page cache, and small ranges without a waiting thread.
//
// # What it promises
//
// A direct read is only a shortcut, and reports no errors. After any failure, the caller repeats the read
// through the page cache, which finds out what is wrong.
//
// A range that the page cache has is not read directly; for the first read of a short range, samples tell that. The
// cache gets the blocks that are in demand: a long range that is read again within the same minute, and such short
// ranges for as long as they lead to hits.
//
// A read of a [Batch] or of [ReadScattered] ends within 2 s, even if the disk hangs. The kernel writes only to this
// package's buffers, so the caller's buffer is free from then on.
//
// # What it assumes
//
// Objects never change. The caller verifies the bytes.
//
// # Concurrency
//
// A [Disk] and a [File] may be used from any goroutine. A [Batch] belongs to one goroutine at a time.
package direct
