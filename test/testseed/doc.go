// Package testseed chooses the seeds of randomized tests.
//
// # What it promises
//
// A test gets the same seed in every run, so that chance does not decide whether a change passes. Under
// GRAVEN_FULL=1 each call returns a fresh seed, and GRAVEN_SEED repeats the seed that a test has printed.
// No seed is 0, which the tests' flags take for "not set".
//
// # What it assumes
//
// The test draws all its choices from the seed. The seed does not fix the order of goroutines.
//
// # Concurrency
//
// Any test may call [New]. Only TestMain may call [ConfigureRapid].
package testseed
