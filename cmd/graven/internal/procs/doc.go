// Package procs gives a process as many of Go's processors as its load needs, and returns its
// memory after a burst.
//
// With a spare processor, Go wakes another thread whenever a goroutine becomes ready, although the
// running goroutine is about to wait. A gateway or an agent does little else, so these wake-ups are
// a large part of its work.
//
// # What it promises
//
// A process with little load has one processor. One that uses most of its processors gets more
// within 100 ms, or within about a second if it was idle, up to Go's default. So does one to which
// AIO is refused. The variable GOMAXPROCS turns all this off.
//
// # What it assumes
//
// No goroutine polls, and every system call that may block is announced to Go's scheduler.
//
// # Concurrency
//
// A process calls [Govern] at most once at a time.
package procs
