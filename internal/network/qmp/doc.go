// Package qmp is a client of QEMU's monitor, in its machine protocol (QMP).
//
// A command fails after [Timeout]. A [Monitor] sends one command at a time, and ignores events.
package qmp
