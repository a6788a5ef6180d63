// Package await lets a test wait for a condition that no event announces.
//
// # What it promises
//
// A wait returns as soon as a look finds the condition true, and otherwise fails the test after
// [Patience]. Cheap looks follow each other quickly, so that they see a state that passes. Costly
// looks, such as those that start a process, become rarer the longer the wait lasts.
//
// # Concurrency
//
// Only the test's own goroutine may wait, since a failure ends that goroutine.
package await
