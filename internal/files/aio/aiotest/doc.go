// Package aiotest has what tests of direct reads need: a file system that has them, and a disk that hangs.
//
// # Concurrency
//
// [Stall] affects the whole process, so its test must not be parallel.
package aiotest
