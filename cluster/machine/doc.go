// Package machine is the host that `graven cluster` sets up: its files, disks, addresses and services.
// It knows nothing of other hosts.
//
// Every file is replaced atomically and durably. Settings files are the package's plain files, in
// which this package changes only the lines that it needs. Callers that change the machine hold
// [Machine.Lock].
package machine
