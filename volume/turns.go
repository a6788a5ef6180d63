package volume

import (
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// turnTime is how long a checkpoint or the packer computes before requests get their turn.
const turnTime = 250 * time.Microsecond

// turns lets a goroutine that computes for long share a processor with requests. Go looks for the
// sockets that are ready only when no goroutine can run, or else every 10 ms, so runtime.Gosched
// does not help. A short sleep would last for a millisecond. The goroutine therefore waits in the
// poller, for an event that has already happened. The zero value is ready.
type turns struct {
	begun time.Time
	event *os.File // an eventfd, from the first pass on
}

// yield lets other goroutines run if this turn is over.
func (t *turns) yield() {
	if time.Since(t.begun) < turnTime {
		return
	}
	if !t.begun.IsZero() {
		t.pass()
	}
	t.begun = time.Now()
}

// pass returns after Go has polled all sockets. After an error, the caller just keeps its turn.
func (t *turns) pass() {
	if t.event == nil {
		fd, err := unix.Eventfd(0, unix.EFD_CLOEXEC|unix.EFD_NONBLOCK)
		if err != nil {
			return
		}
		t.event = os.NewFile(uintptr(fd), "eventfd")
	}
	raw, err := t.event.SyscallConn()
	if err != nil {
		return
	}
	signaled := false
	_ = raw.Read(func(fd uintptr) (done bool) {
		if signaled {
			return true
		}
		signaled = true
		_, err := unix.Write(int(fd), []byte{1, 0, 0, 0, 0, 0, 0, 0}) // it is never read: each write is an edge
		return err != nil
	})
}

func (t *turns) close() {
	if t.event != nil {
		_ = t.event.Close() // nothing is buffered
	}
}
