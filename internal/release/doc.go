// Package release knows the version of this source, and the releases before it.
//
// # What it promises
//
// Both come from releases.txt, which is compiled into the program. The program therefore knows
// its version when it is built without git or linker flags. Scripts read the same file through
// tools/version.
//
// # What it assumes
//
// releases.txt is well formed, which the package's tests check. Processes agree on formats by the formats' own version
// numbers. Only the gate compares release numbers: see [Oldest]. predecessor.go lists what that release needs of this
// source.
//
// # Concurrency
//
// All functions may be called concurrently.
package release
