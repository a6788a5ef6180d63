// Package disk creates small file systems for tests, in memory or on a loop device.
//
// # What it promises
//
// The file systems are not mounted at any path of the machine. The test reaches them
// through a file descriptor of its own process, so they vanish when the process ends,
// even after a crash. A test is skipped if the user may not mount file systems or a
// tool is not installed; under GRAVEN_REQUIRE=all, it fails instead.
//
// # What it assumes
//
// Linux 5.8 or newer, and /proc. While the test runs, other processes of the same user
// can also use the folder's path.
//
// # Concurrency
//
// Several tests may call all functions concurrently.
package disk
