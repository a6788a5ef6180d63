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
// releases.txt is well formed, which the package's tests check. Versions are for people: processes
// agree on formats by the formats' own version numbers, and never compare release numbers.
//
// # Concurrency
//
// All functions may be called concurrently.
package release
