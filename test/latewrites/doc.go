// Package latewrites has eight clients share a disk over connections that are delayed and cut.
//
// # What it promises
//
// [Load.Run] fails unless the history of reads and writes is linearizable. A write without an answer may take effect until its client
// has connected again, or has been evicted, and never later.
//
// # What it assumes
//
// The first blocks of the disk are zero.
//
// # Concurrency
//
// Run calls the functions of its Load from many goroutines.
package latewrites
