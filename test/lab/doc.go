// Package lab runs the programs of other projects, such as systemd and Kubernetes, around Graven's.
//
// # What it promises
//
// [Main] runs a package's tests in a network namespace that has no route out. A [Lab] is the
// machine outside of a guest: it has the address [Address], runs scripts and services, and prints
// the ends of the services' logs if the test fails; -artifacts keeps the whole logs.
// A [Guest] is a Debian with systemd in QEMU. A [Container] has the same files in namespaces.
//
// # What it assumes
//
// Root, and the folders that the Makefile names by -tools and -bin. Without these flags, the tests
// are skipped. The tests of a package don't run in parallel, since they use fixed ports.
//
// # Concurrency
//
// Only the test's goroutine calls the methods.
//
// # On the wire
//
// See tools/vm/shell.
package lab
