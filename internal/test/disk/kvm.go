package disk

import "golang.org/x/sys/unix"

// TryKVM returns QEMU's option for KVM, or "" if the user has no KVM. If KVM does not work, QEMU
// takes the next -accel of its command line.
func TryKVM() string {
	if unix.Access("/dev/kvm", unix.R_OK|unix.W_OK) != nil {
		return ""
	}
	return "-accel kvm"
}
