// Package crc32c computes CRC32C, the checksum with the Castagnoli polynomial, as fast as
// memory is read. The speed matters because the writer, each replica and each reader of a
// record compute its checksum.
//
// # How
//
// On amd64 with AVX-512 and wide carry-less multiplication (VPCLMULQDQ), the package folds
// lines of 64 bytes into one another, four at a time: a line followed by n bits contributes
// its remainder times x^n, which is a multiplication by a constant. 16 bytes remain at the
// end, and the CPU's own CRC instruction sums them. Compared with [hash/crc32] this is 1.5
// times as fast for one line, twice as fast from 256 bytes on, and nearly four times as
// fast from 4 KiB on.
//
// On other CPUs the package calls [hash/crc32], which has the same results.
//
// [Stream] is for package pmemlog/internal/persist. It copies bytes past the cache and sums the
// registers that it stores. So the checksum costs next to nothing, and it is that of the
// stored bytes even if the source changes meanwhile.
//
// # Concurrency
//
// All functions may be called from any goroutine. Access to a mapped page that can't be
// read or written raises a fault, as with any load or store; the caller must handle it.
//
// # Sources
//
// Gopal, Ozturk, Guilford and others, "Fast CRC Computation for Generic Polynomials Using
// PCLMULQDQ Instruction", Intel, 2009. A test derives the constants, and tests compare the
// results with those of [hash/crc32].
package crc32c
