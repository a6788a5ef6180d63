package main

import (
	"context"
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// interruptible reads a pipe until a context ends: a read of a pipe to which nobody writes can't be cancelled.
type interruptible struct {
	ctx  context.Context //nolint:containedctx // that of the command
	file *os.File
}

const pollMillis = 200

// Read implements io.Reader.
func (r interruptible) Read(p []byte) (int, error) {
	fds := []unix.PollFd{{Fd: int32(r.file.Fd()), Events: unix.POLLIN}}
	for {
		if r.ctx.Err() != nil {
			return 0, context.Cause(r.ctx)
		}
		if n, err := unix.Poll(fds, pollMillis); n > 0 || err != nil && !errors.Is(err, unix.EINTR) {
			return r.file.Read(p)
		}
	}
}
