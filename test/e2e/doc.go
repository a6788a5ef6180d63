// Package e2e is the harness of the tests that run graven as users do. The packages below it have
// these tests, by subject.
//
// # What it promises
//
// [Main] and [Install] put the program of this source into the PATH, built with the race detector
// if the test binary is. There are two kinds of cluster:
//
//   - A [Dev] is `graven dev`. It starts fastest, and is right for most tests.
//   - A [Site] has etcd, two API servers and the agents as separate processes, which a test can
//     kill, replace by another release, or restore. [VolumeSite], [CopiesSite], [IdleSite] and
//     [PublishedSite] add volumes to it.
//
// All processes end with their test. A test fails if a process of its cluster has panicked or
// reported a data race. A test that waits for a state asks an [Observer], which starts no process.
//
// # What it assumes
//
// The tests run in a clone of the repository, with go and cp in the PATH.
//
// # Concurrency
//
// Tests may run in parallel: each cluster has its own ports and folders. Only the test's goroutine
// calls a method that can fail the test.
package e2e
