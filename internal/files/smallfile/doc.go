// Package smallfile reads files that must be small, such as keys.
//
// # What it promises
//
// A path that names a disk image or a device by mistake costs no more memory than the limit. Pipes can be read.
//
// # What it assumes
//
// Nothing.
//
// # Concurrency
//
// All functions may be called concurrently.
//
// # On the medium
//
// Nothing of its own.
package smallfile
