// Package attach makes a volume a block device of this host. It starts and stops the gateway and
// the keeper of the disk: as services of systemd or of a pod, or the keeper as a process of this program.
// Package volume/frontend/kernel has the disk itself.
//
// One command at a time attaches or detaches a volume. An attach that fails leaves nothing behind.
package attach
