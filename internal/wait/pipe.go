package wait

import (
	"context"
	"errors"
	"io"
	"os"

	"golang.org/x/sys/unix"
)

// Reader returns a reader of a pipe that fails when ctx ends, even if nobody writes to the pipe.
func Reader(ctx context.Context, pipe *os.File) io.Reader { return reader{ctx, pipe} }

// Writer returns a writer of a pipe that fails when ctx ends, even if nobody reads from the pipe.
func Writer(ctx context.Context, pipe *os.File) io.Writer { return writer{ctx, pipe} }

type reader struct {
	ctx  context.Context //nolint:containedctx // the interface has no context
	file *os.File
}

const pollMillis = 200

// Read implements io.Reader.
func (r reader) Read(p []byte) (int, error) {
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

type writer struct {
	ctx  context.Context //nolint:containedctx // the interface has no context
	file *os.File
}

// Write implements io.Writer.
func (w writer) Write(p []byte) (int, error) {
	if w.ctx.Err() != nil {
		return 0, context.Cause(w.ctx)
	}
	return Unless(w.ctx, func() (int, error) { return w.file.Write(p) })
}
