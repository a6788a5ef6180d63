// Package systemctl controls the units of systemd.
//
// # What it promises
//
// An error has the output of systemctl, on one line.
//
// # What it assumes
//
// systemctl is on the PATH.
//
// # Concurrency
//
// The package has no state.
//
// # On the wire
//
// Nothing.
package systemctl
