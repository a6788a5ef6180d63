package socket

import "testing"

// QEMU and libnbd read a plus as a plus.
func TestExportURI(t *testing.T) {
	t.Parallel()
	const want = "nbd+unix:///v1?socket=/run/my%20vms/a%2Bb.sock"
	if got := (Export{"v1", "/run/my vms/a+b.sock"}).URI(); got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
