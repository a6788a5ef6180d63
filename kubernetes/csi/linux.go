package csi

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	mount "k8s.io/mount-utils"
	programs "k8s.io/utils/exec"
)

// formatMark is a file in the staging folder while mkfs runs.
const formatMark = "graven-formats"

// Linux is the mounts of this process's namespace. It runs mount, blkid, and the tools of the file systems.
type Linux struct{}

func mounter() *mount.SafeFormatAndMount {
	return mount.NewSafeFormatAndMount(mount.NewWithoutSystemd(""), programs.New())
}

// All implements [Mounts].
func (Linux) All() (all []Mount, err error) {
	infos, err := mountinfo.GetMounts(nil)
	for _, i := range infos {
		m := Mount{Path: i.Mountpoint, Device: i.Source, FS: i.FSType, ReadOnly: slices.Contains(strings.Split(i.Options, ","), "ro")}
		if i.FSType == "devtmpfs" {
			m.Device, m.FS = filepath.Join("/dev", i.Root), ""
		}
		all = append(all, m)
	}
	return all, err
}

// Mount implements [Mounts].
func (l Linux) Mount(device, dir, fs string, flags []string) error {
	if fs == nfs {
		return mountNFS(device, dir)
	}
	if err := prepare(device, dir, fs); err != nil {
		return err
	}
	if fs == "xfs" {
		flags = append(slices.Clone(flags), "nouuid") // a clone has that of its origin
	}
	if err := mounter().Mount(device, dir, fs, flags); err != nil {
		return fmt.Errorf("the file system on %s can't be mounted; if it is damaged, take a snapshot and repair it: %w", device, err)
	}
	if slices.Contains(flags, "ro") {
		return nil
	}
	if err := l.Grow(device, dir); err != nil { // mounted, it would count as staged
		return errors.Join(err, l.Unmount(dir))
	}
	if fs != "ext4" || !lacksJournal(device) {
		return nil
	}
	// Only now it is large enough. To grow it while it is unmounted would not survive a crash.
	if err := l.Unmount(dir); err != nil {
		return err
	}
	addJournal(device)
	return mounter().Mount(device, dir, fs, flags)
}

// prepare makes the file system, or checks the one that is there.
func prepare(device, dir, fs string) error {
	mark := filepath.Join(dir, formatMark)
	_, unmarked := os.Stat(mark)
	has, err := mounter().GetDiskFormat(device)
	switch {
	case err != nil:
		return err
	case has == "" && unmarked != nil:
		if err := checkEmpty(device); err != nil {
			return err
		}
	case has == "", has == "xfs" && unmarked == nil && isUnfinishedXFS(device):
	case has != fs:
		return status.Errorf(codes.FailedPrecondition, "%s has %s, and not %s: correct the fsType of the volume", device, has, fs)
	default:
		return cmp.Or(remove(mark), check(device, fs))
	}
	if usage, err := (Linux{}).Usage(Mount{Device: device}); err == nil && usage[0].GetTotal() < smallestDisk(fs) {
		return tooSmall(codes.FailedPrecondition, fs, usage[0].GetTotal())
	}
	if err := os.WriteFile(mark, nil, 0o600); err != nil {
		return err
	}
	args := []string{"-q", "-F", "-m0", "-b", "4096", device} // with smaller blocks or sectors, the gateway would have to read before it writes
	if fs == "xfs" {
		args = []string{"-q", "-f", "-s", "size=4096", device}
	}
	if out, err := exec.Command("mkfs."+fs, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("mkfs.%s %s: %w: %.500s", fs, device, err, out)
	}
	return remove(mark)
}

// begin returns the first bytes of a disk.
func begin(device string, n int64) ([]byte, error) {
	f, err := os.Open(device)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, n))
}

// checkEmpty keeps a file system whose superblock is damaged from being formatted.
func checkEmpty(device string) error {
	b, err := begin(device, 4<<20)
	if err == nil && len(bytes.Trim(b, "\x00")) > 0 {
		return status.Errorf(codes.FailedPrecondition, "%s has data, but no file system that can be recognized: repair it, or empty the disk with blkdiscard", device)
	}
	return err
}

// isUnfinishedXFS reads the flag that mkfs.xfs clears last. mkfs.ext4 writes its superblock last instead.
func isUnfinishedXFS(device string) bool {
	const inProgress = 126
	b, _ := begin(device, inProgress+1)
	return len(b) > inProgress && b[inProgress] != 0
}

// check repairs what is safe to repair. XFS does that when it is mounted.
func check(device, fs string) error {
	if fs != "ext4" {
		return nil
	}
	const uncorrected = 4
	out, err := exec.Command("e2fsck", "-p", device).CombinedOutput()
	if exit, ok := errors.AsType[*exec.ExitError](err); err == nil || ok && exit.ExitCode() > 0 && exit.ExitCode() < uncorrected {
		addJournal(device)
		return nil
	}
	return status.Errorf(codes.FailedPrecondition, "the file system on %s is damaged: take a snapshot, and run e2fsck on this node: %v: %.500s", device, err, out)
}

// Bind implements [Mounts].
func (l Linux) Bind(source, target string, readOnly bool) error {
	if isDevice(source) {
		if err := l.protect(source, readOnly); err != nil {
			return err
		}
	}
	flags := []string{"bind"}
	if readOnly {
		flags = append(flags, "ro")
	}
	return mounter().Mount(source, target, "", flags)
}

// Unmount implements [Mounts]. Unlike the program umount, it does not look at a file system whose disk is lost.
func (l Linux) Unmount(path string) error {
	all, _ := l.All() // it is only needed for the flag
	if err := unix.Unmount(path, 0); err != nil {
		return fmt.Errorf("unmount %s: %w", path, err)
	}
	for _, m := range all {
		if m.Path == path && m.FS == "" && m.ReadOnly {
			_ = l.protect(m.Device, false) // it fails while another pod has the disk, or if that is lost
		}
	}
	return nil
}

// Grow implements [Mounts].
func (Linux) Grow(device, dir string) error {
	_, err := mount.NewResizeFs(programs.New()).Resize(device, dir)
	return err
}

// Usage implements [Mounts].
func (Linux) Usage(m Mount) ([]*spec.VolumeUsage, error) {
	if m.FS == "" {
		f, err := os.Open(m.Device)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		size, err := f.Seek(0, io.SeekEnd)
		return []*spec.VolumeUsage{{Unit: spec.VolumeUsage_BYTES, Total: size}}, err
	}
	var s unix.Statfs_t
	if err := unix.Statfs(m.Path, &s); err != nil {
		return nil, fmt.Errorf("statfs %s: %w", m.Path, err)
	}
	return []*spec.VolumeUsage{
		{Unit: spec.VolumeUsage_BYTES, Total: int64(s.Blocks) * s.Bsize, Available: int64(s.Bavail) * s.Bsize, Used: int64(s.Blocks-s.Bfree) * s.Bsize},
		{Unit: spec.VolumeUsage_INODES, Total: int64(s.Files), Available: int64(s.Ffree), Used: int64(s.Files - s.Ffree)},
	}, nil
}
