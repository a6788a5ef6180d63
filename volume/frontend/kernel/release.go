package kernel

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"time"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"
)

// The steps of a shutdown. TimeoutStopSec= of the keeper's unit has room for their sum.
const (
	graceTime = 10 * time.Second // for which programs may go on
	termTime  = 30 * time.Second // in which they may end after SIGTERM
	killTime  = 5 * time.Second  // and after SIGKILL
	syncTime  = 20 * time.Second // for which file systems may write after that
)

// release ends the use of a disk while the host shuts down, so that its file systems are clean. systemd does not know that a mount by hand or of a
// pod needs the keeper, and would unmount it too late.
func (r *Record) release(ctx context.Context, log *slog.Logger) {
	grace, cancel := context.WithTimeout(ctx, graceTime)
	defer cancel()
	err := r.CheckUnused(grace)
	for err != nil && grace.Err() == nil { // containers are stopped at the same time
		err = r.CheckUnused(grace)
	}
	if err == nil {
		return
	}
	on := stackOn(r.Device)
	on.endUsers(ctx, log, unix.SIGTERM, termTime)
	on.endUsers(ctx, log, unix.SIGKILL, killTime)
	done := make(chan error, 1)
	go func() { // without a gateway, it hangs until the disk is removed
		err := on.unmountEverywhere()
		unix.Sync()
		done <- err
	}()
	select {
	case err = <-done:
	case <-time.After(syncTime):
		err = errors.New("writes wait for the gateway")
	}
	if err != nil {
		log.Warn("a file system on the disk was not unmounted cleanly", "device", r.Device, "err", err)
	}
}

// stack has the numbers of a device, its partitions, and what stands on those, such as logical volumes.
type stack map[uint64]bool

func stackOn(device string) stack {
	s := stack{}
	s.add("/sys/block/" + filepath.Base(device))
	all, _ := mountinfo.GetMounts(nil)
	for _, m := range all {
		if m.FSType == "btrfs" && s.has(m.Source) { // it has numbers of its own
			s[unix.Mkdev(uint32(m.Major), uint32(m.Minor))] = true
		}
	}
	return s
}

func (s stack) add(dir string) {
	var major, minor uint32
	text, _ := os.ReadFile(dir + "/dev")
	if _, err := fmt.Sscanf(string(text), "%d:%d", &major, &minor); err != nil {
		return
	}
	s[unix.Mkdev(major, minor)] = true
	partitions, _ := filepath.Glob(dir + "/" + filepath.Base(dir) + "p*")
	holders, _ := filepath.Glob(dir + "/holders/*")
	for _, above := range slices.Concat(partitions, holders) {
		s.add(above)
	}
}

// has reports whether a path is one of the devices, or a file on one.
func (s stack) has(path string) bool {
	var x unix.Statx_t
	if unix.Statx(unix.AT_FDCWD, path, unix.AT_STATX_DONT_SYNC, unix.STATX_TYPE, &x) != nil {
		return false
	}
	return s[unix.Mkdev(x.Dev_major, x.Dev_minor)] || x.Mode&unix.S_IFMT == unix.S_IFBLK && s[unix.Mkdev(x.Rdev_major, x.Rdev_minor)]
}

// users returns the other processes that have a device or a file on one open, mapped, or as their folder.
func (s stack) users() (pids []int) {
	all, _ := filepath.Glob("/proc/[0-9]*")
	for _, dir := range all {
		pid, _ := strconv.Atoi(filepath.Base(dir))
		open, _ := filepath.Glob(dir + "/fd/*")
		mapped, _ := filepath.Glob(dir + "/map_files/*")
		if pid != 1 && pid != os.Getpid() && slices.ContainsFunc(slices.Concat([]string{dir + "/cwd", dir + "/root"}, open, mapped), s.has) {
			pids = append(pids, pid)
		}
	}
	return pids
}

// endUsers sends each user a signal once, and waits for a time until there are none.
func (s stack) endUsers(ctx context.Context, log *slog.Logger, signal unix.Signal, patience time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	told := map[int]bool{}
	for pids := s.users(); len(pids) > 0 && ctx.Err() == nil; pids = s.users() {
		for _, pid := range pids {
			if !told[pid] {
				told[pid] = true
				log.Info("the host shuts down, and a process still uses the disk", "process", pid, "signal", unix.SignalName(signal))
				_ = unix.Kill(pid, signal) // it may have ended
			}
		}
		_ = pause(ctx) // the loop ends then
	}
}

// unmountEverywhere unmounts in each mount namespace, since a file system stays in use while a container has it.
func (s stack) unmountEverywhere() (err error) {
	seen := map[string]bool{}
	all, _ := filepath.Glob("/proc/[0-9]*/ns/mnt")
	for _, path := range slices.Concat([]string{"/proc/thread-self/ns/mnt"}, all) {
		if id, gone := os.Readlink(path); gone == nil && !seen[id] {
			failed := make(chan error)
			go func() { failed <- s.unmountIn(path) }()
			if one := <-failed; !errors.Is(one, os.ErrNotExist) {
				seen[id], err = true, errors.Join(err, one)
			}
		}
	}
	return err
}

// unmountIn enters a namespace, so its thread ends with the goroutine.
func (s stack) unmountIn(namespace string) error {
	runtime.LockOSThread()
	ns, err := os.Open(namespace)
	if err != nil {
		return err
	}
	defer ns.Close()
	proc, err := os.OpenRoot("/proc") // the namespace may have another one
	if err != nil {
		return err
	}
	defer proc.Close()
	if err := errors.Join(unix.Unshare(unix.CLONE_FS), unix.Setns(int(ns.Fd()), unix.CLONE_NEWNS)); err != nil {
		return fmt.Errorf("enter %s: %w", namespace, err)
	}
	table, err := proc.Open("thread-self/mountinfo")
	if err != nil {
		return err
	}
	defer table.Close()
	all, err := mountinfo.GetMountsFromReader(table, nil)
	for _, m := range slices.Backward(all) {
		if s[unix.Mkdev(uint32(m.Major), uint32(m.Minor))] {
			err = errors.Join(err, unmount(m))
		}
	}
	return err
}

// unmount first makes a file system read-only, which also holds where it can't be unmounted. An empty, read-only one takes its place: else programs
// would write to the folder below.
func unmount(m *mountinfo.Info) error {
	var x unix.Statx_t
	if unix.Statx(unix.AT_FDCWD, m.Mountpoint, unix.AT_STATX_DONT_SYNC|unix.AT_NO_AUTOMOUNT, unix.STATX_MNT_ID, &x) != nil || x.Mnt_id != uint64(m.ID) {
		return nil //nolint:nilerr // it has gone with another mount, or one covers it
	}
	writable := unix.Mount("", m.Mountpoint, "", unix.MS_REMOUNT|unix.MS_RDONLY, "")
	if err := unix.Unmount(m.Mountpoint, unix.MNT_DETACH); err == nil {
		_ = unix.Mount("graven-detached", m.Mountpoint, "tmpfs", unix.MS_RDONLY, "") // it fails for a single file
	}
	if writable != nil {
		return fmt.Errorf("remount %s read-only: %w", m.Mountpoint, writable)
	}
	return nil
}
