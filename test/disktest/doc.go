// Package disktest tests attached volumes and the CSI driver's node on a real kernel: in the virtual machine of `make disktest`, with a cluster of its
// own. That has no systemd, so testdata/systemctl stands in for it.
package disktest
