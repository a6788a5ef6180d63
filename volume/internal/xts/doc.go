// Package xts encrypts the blocks of a disk with XTS-AES-256 (IEEE 1619).
//
// # What it promises
//
// The data unit is a block of 4096 bytes, and the tweak is the block's number. The result is that of
// golang.org/x/crypto/xts, which does the work unless the CPU has AES-NI.
//
// # What it assumes
//
// Source and destination are the same bytes, or don't overlap.
//
// # Concurrency
//
// Any number of goroutines may use a [Cipher].
//
// # On the medium
//
// Ciphertext has the length of its plaintext, and nothing that authenticates it.
package xts
