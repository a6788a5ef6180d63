package disk

import (
	"os"
	"regexp"

	"golang.org/x/sys/unix"
)

// TryKVM returns QEMU's option for KVM, or "" if the user has no KVM. If KVM does not start, QEMU takes the next
// -accel of its command line. A KVM without the CPU's support, such as PVM, starts, but can't run an ordinary kernel.
func TryKVM() string {
	cpus, _ := os.ReadFile("/proc/cpuinfo") // without it, QEMU emulates
	if unix.Access("/dev/kvm", unix.R_OK|unix.W_OK) != nil || !regexp.MustCompile(`\b(vmx|svm)\b`).Match(cpus) {
		return ""
	}
	return "-accel kvm"
}
