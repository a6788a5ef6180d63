// Package systemctl controls the units of systemd, or in a pod those of package supervisor.
//
// # What it promises
//
// An error has the output of systemctl, on one line.
//
// # What it assumes
//
// systemctl is on the PATH, unless [SupervisorDir] exists.
//
// # Concurrency
//
// The package has no state.
//
// # On the wire
//
// A connection to a supervisor carries a [Request] in JSON, and then the text of the error in JSON, or "".
package systemctl
