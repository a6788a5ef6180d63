// Package fleet runs clusters of real processes for tests, which can kill and restart
// them: etcd members, API servers and agents, each with its own folder.
//
// # What it promises
//
// The fleet runs the programs etcd and graven from the PATH; a test binary that calls
// testscript.Main can stand for both. The processes are killed when the test process
// ends. The output of each goes to a log file next to its folder. [Process.Kill] sends
// SIGKILL, [Process.Stop] SIGTERM and [Process.Pause] SIGSTOP. Kill and Stop wait until
// the process has ended. [Fleet.Died] reports processes that ended unexpectedly, and
// [Fleet.Scandals] log lines that must never appear, such as data races.
//
// # What it assumes
//
// Linux: each fleet uses an address of its own in 127.0.0.0/8 and fixed ports, so that
// a restarted process has the same address. etcd runs without fsync, because tests kill
// processes but never the machine.
//
// # Concurrency
//
// All methods may be called from any goroutine, but not concurrently for one Process.
//
// # On the wire
//
// Nothing of its own.
package fleet
