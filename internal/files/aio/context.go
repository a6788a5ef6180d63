package aio

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// share is what a context takes of fs.aio-max-nr. The kernel makes room for at least twice as many operations.
const share = 64

// iocb is the kernel's struct iocb on a little-endian machine.
type iocb struct {
	data         uint64
	_, rwFlags   uint32
	opcode, _    uint16
	fd           uint32
	buf, n, off  uint64
	_            uint64
	flags, resfd uint32
}

// Values of an iocb.
const (
	cmdPread  = 0
	cmdFdsync = 3
	flagResfd = 1
)

// event is the kernel's struct io_event.
type event struct {
	data, _ uint64
	res, _  int64
}

// ring is the kernel's struct aio_ring, which the events follow. Its address is the context's ID.
type ring struct {
	_, size                     uint32
	head, tail                  atomic.Uint32
	magic, _, incompat, headLen uint32
}

const ringMagic = 0xa10a10a1

// kernelContext is an AIO context with its eventfd. It is never destroyed, because that takes tens of milliseconds.
type kernelContext struct {
	ring   *ring
	events []event
	signal *os.File // is never read: Go's poller is edge-triggered, and each completion is an edge
	raw    syscall.RawConn
	resfd  uint32
}

func newContext() (*kernelContext, error) {
	if runtime.GOARCH != "amd64" && runtime.GOARCH != "arm64" {
		return nil, fmt.Errorf("%s: %w", runtime.GOARCH, errors.ErrUnsupported)
	}
	if err := checkShare("/proc/sys/fs"); err != nil {
		return nil, err
	}
	c := &kernelContext{}
	if _, _, errno := unix.Syscall(unix.SYS_IO_SETUP, share, uintptr(unsafe.Pointer(&c.ring)), 0); errno != 0 {
		return nil, os.NewSyscallError("io_setup", errno)
	}
	if err := c.connect(); err != nil {
		_, _, _ = unix.Syscall(unix.SYS_IO_DESTROY, uintptr(unsafe.Pointer(c.ring)), 0, 0) // or else it ends with the process
		return nil, err
	}
	return c, nil
}

// checkShare fails if a new context would leave less than half of the host's limit to other programs.
func checkShare(dir string) error {
	read := func(name string) uint64 {
		b, _ := os.ReadFile(dir + "/" + name) // a service may not see it
		n, _ := strconv.ParseUint(strings.TrimSpace(string(b)), 10, 64)
		return n
	}
	if used, limit := read("aio-nr"), read("aio-max-nr"); limit > 0 && used+share > limit/2 {
		return fmt.Errorf("%d of fs.aio-max-nr = %d are in use, and half is left to other programs", used, limit)
	}
	return nil
}

// connect finds the events, and creates the eventfd.
func (c *kernelContext) connect() error {
	if r := c.ring; r.magic != ringMagic || r.incompat != 0 || uintptr(r.headLen) != unsafe.Sizeof(*r) {
		return fmt.Errorf("the kernel's ring of completions: %w", errors.ErrUnsupported)
	}
	c.events = unsafe.Slice((*event)(unsafe.Add(unsafe.Pointer(c.ring), c.ring.headLen)), c.ring.size)
	fd, err := unix.Eventfd(0, unix.EFD_CLOEXEC|unix.EFD_NONBLOCK)
	if err != nil {
		return os.NewSyscallError("eventfd", err)
	}
	c.signal, c.resfd = os.NewFile(uintptr(fd), "eventfd"), uint32(fd)
	if c.raw, err = c.signal.SyscallConn(); err == nil {
		err = c.signal.SetReadDeadline(time.Time{}) // fails unless the poller has taken it
	}
	if err != nil {
		return errors.Join(err, c.signal.Close())
	}
	return nil
}

// encode returns the iocb of an operation. The event will have data.
func (c *kernelContext) encode(op *Op, fd uint32, data uint64) iocb {
	cb := iocb{data: data, fd: fd, opcode: cmdFdsync, flags: flagResfd, resfd: c.resfd}
	if op.Kind == Sync {
		return cb
	}
	cb.opcode, cb.rwFlags = cmdPread, unix.RWF_NOWAIT
	cb.buf, cb.n, cb.off = uint64(uintptr(unsafe.Pointer(unsafe.SliceData(op.Buf)))), uint64(len(op.Buf)), uint64(op.Off)
	return cb
}

// submit returns how many operations have begun, and the error of the next.
func (c *kernelContext) submit(cbs []*iocb, prompt bool) (begun int, err error) {
	for begun < len(cbs) {
		var n uintptr
		var errno unix.Errno
		if prompt {
			n, _, errno = unix.RawSyscall(unix.SYS_IO_SUBMIT, uintptr(unsafe.Pointer(c.ring)), uintptr(len(cbs)-begun), uintptr(unsafe.Pointer(&cbs[begun])))
		} else {
			n, _, errno = unix.Syscall(unix.SYS_IO_SUBMIT, uintptr(unsafe.Pointer(c.ring)), uintptr(len(cbs)-begun), uintptr(unsafe.Pointer(&cbs[begun])))
		}
		if errno != 0 {
			return begun, os.NewSyscallError("io_submit", errno)
		}
		begun += int(n)
	}
	return begun, nil
}

// take appends the events that have arrived, and gives their room back to the kernel.
func (c *kernelContext) take(all []event) []event {
	head, tail := c.ring.head.Load(), c.ring.tail.Load()
	for ; head != tail; head = (head + 1) % c.ring.size {
		all = append(all, c.events[head])
	}
	c.ring.head.Store(head)
	return all
}
