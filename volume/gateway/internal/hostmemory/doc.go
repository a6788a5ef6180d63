// Package hostmemory divides one budget of memory among the gateways of a host.
//
// # What it promises
//
// Each gateway says how much it wants, and learns its share. Gateways that want little get it, and the others get
// equal parts of the remainder. A gateway that has crashed or is suspended stops counting after 10 s.
//
// No gateway waits for another, and no error stops one: without the file, a gateway has the whole budget.
//
// # What it assumes
//
// The gateways have the same budget, and each keeps to its share. Only gateways of one user find each other, because a
// file that another user can write would let that user slow them down.
//
// # Concurrency
//
// A [Member] may be used from any goroutine.
//
// # The file
//
// It is graven-memory-1-UID in /dev/shm, and has a slot of 16 bytes for each gateway: when the slot expires, in
// nanoseconds of CLOCK_BOOTTIME, and the wanted bytes. Both are little endian. A gateway owns the first slot that it
// can lock. A slot that is read while it is written may be torn, which makes one share wrong for a moment.
package hostmemory
