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

// unlessInterrupted returns what f returns, or an error when a context ends first. Then f runs on until the process ends.
func unlessInterrupted[T any](ctx context.Context, f func() (T, error)) (none T, _ error) {
	var result T
	done := make(chan error, 1)
	go func() {
		var err error
		result, err = f()
		done <- err
	}()
	select {
	case err := <-done:
		return result, err
	case <-ctx.Done():
		return none, context.Cause(ctx)
	}
}

// interruptibleWriter writes to a pipe until a context ends, also if nobody reads.
type interruptibleWriter struct {
	ctx  context.Context //nolint:containedctx // that of the command
	file *os.File
}

// Write implements io.Writer.
func (w interruptibleWriter) Write(p []byte) (int, error) {
	if w.ctx.Err() != nil {
		return 0, context.Cause(w.ctx)
	}
	return unlessInterrupted(w.ctx, func() (int, error) { return w.file.Write(p) })
}
