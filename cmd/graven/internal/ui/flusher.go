package ui

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"
)

// flusherMark is set in the environment of a process that BecomeFlusher has started again.
const flusherMark = "_GRAVEN_IO_FLUSHER"

// BecomeFlusher tells the kernel that this process serves a block device (PR_SET_IO_FLUSHER).
// Otherwise, a host that is short of memory may make the process wait for writeback to that same
// device. The flag belongs to a thread and is inherited, so the program executes itself again from
// a flagged thread, and drops the capability that it needed to set the flag.
func BecomeFlusher(ctx context.Context, log *slog.Logger) {
	if os.Getenv(flusherMark) != "" {
		return
	}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	self, err := os.Executable()
	if err == nil {
		err = unix.Prctl(unix.PR_SET_IO_FLUSHER, 1, 0, 0, 0)
	}
	if err == nil {
		err = unix.Prctl(unix.PR_CAP_AMBIENT, unix.PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0)
	}
	if err == nil {
		err = unlessSignalled(ctx, func() error { return syscall.Exec(self, os.Args, append(os.Environ(), flusherMark+"=1")) })
	}
	if errors.Is(err, ErrSignal) {
		return
	}
	log.Info("PR_SET_IO_FLUSHER is not set, which needs CAP_SYS_RESOURCE: an attached disk may hang when memory is short", "err", err)
}
