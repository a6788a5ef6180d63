// Package persist makes stores to mapped persistent memory persistent with the CPU's own
// instructions, in Go assembly, without cgo.
//
// # What it promises
//
// After [CPU.Flush] or [CPU.Stream] of some bytes and then [CPU.Fence], all on one
// goroutine, the bytes are in the memory's power-fail domain. This needs a mapping whose
// stores can become persistent that way: see package pmemlog/media. The goroutine may move
// to another CPU between the calls: the switch goes through the kernel or a locked
// instruction, and both order flushes and drain write-combining buffers as a fence does.
//
// On amd64, CLWB writes lines back; without it CLFLUSHOPT, else CLFLUSH. CPUID leaf 7, bits
// 24 and 23 of EBX, says which the CPU has. On arm64, DC CVAP and DSB do it, if the kernel
// reports them (HWCAP dcpop). On other CPUs [Detect] returns an error.
//
// Some platforms have the CPU's caches in the power-fail domain, too (Intel calls it eADR).
// They need no flush, but still the fence, so that the stores have left the CPU's store
// buffer: see [Fence].
//
// [CPU.StreamSum] also returns the CRC32C of what it streams. Where package crc32c can sum
// the registers that are stored, this takes one pass over the bytes instead of two.
//
// [CPU.Short] returns the largest write, in bytes, for which a copy and a Flush are faster
// than a Stream.
//
// # What it assumes
//
// Memory is mapped write-back cacheable. Cache lines have 64 bytes on amd64; on arm64 the
// smallest size that CTR_EL0 reports, at least 16.
//
// # Concurrency
//
// All functions may be called from any goroutine. Access to a mapped page that can't be
// read or written raises a fault, as with any load or store; the caller must handle it.
//
// # Sources
//
// Intel 64 and IA-32 Architectures Software Developer's Manual, volume 1, 11.4.1, and
// volume 2, CLWB, CLFLUSHOPT, SFENCE, MOVNTDQ; volume 3, 12.3, write combining. AMD64
// Architecture Programmer's Manual, volume 2, 7.4. Arm Architecture Reference Manual, DC
// CVAP. The choice of instructions is that of Intel's libpmem.
package persist
