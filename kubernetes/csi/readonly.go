package csi

import (
	"fmt"
	"os"
	"slices"

	"golang.org/x/sys/unix"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// protect makes a raw disk read-only or writable, for all pods of the node: a read-only mount does not keep a program from writing to a device.
func (l Linux) protect(device string, readOnly bool) error {
	f, err := os.Open(device)
	if err != nil {
		return err
	}
	defer f.Close()
	flag, err := unix.IoctlGetUint32(int(f.Fd()), unix.BLKROGET)
	if err != nil || (flag != 0) == readOnly {
		return err
	}
	all, err := l.All()
	if err != nil {
		return err
	}
	if i := slices.IndexFunc(all, func(m Mount) bool { return m.Device == device && m.ReadOnly != readOnly }); i >= 0 {
		return status.Errorf(codes.FailedPrecondition, "a raw disk is read-only for all pods of a node or for none, and %s is at %s: give the pods the same readOnly", device, all[i].Path)
	}
	if err := unix.IoctlSetPointerInt(int(f.Fd()), unix.BLKROSET, int(1-flag)); err != nil {
		return fmt.Errorf("change whether %s is read-only: %w", device, err)
	}
	return nil
}

func isDevice(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode()&os.ModeDevice != 0
}
