// Package nbdload uses a disk over NBD, and compares every byte that it reads.
//
// # What it promises
//
// A [Model] knows which request wrote each sector last. The data of a write says in each word which
// request wrote it, so a difference names its origin. A [Load] is clients that send random requests,
// and that connect again after each fault. A change without an answer may have been done or not.
//
// # Concurrency
//
// A Model and a Load may be used concurrently. A [Client] belongs to one goroutine, but any
// goroutine may close it.
package nbdload
