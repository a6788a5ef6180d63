package kernel

import (
	"encoding/binary"
	"errors"
	"fmt"
	"sync/atomic"
	"unsafe"

	"golang.org/x/sys/unix"
)

// ring is as much of io_uring as ublk needs. One goroutine uses it at a time, and submits no more than it was made for.
type ring struct {
	fd             int
	params         ringParams
	queues, sqes   []byte
	tail, capacity uint32
}

// ringParams is struct io_uring_params.
type ringParams struct {
	sqEntries, cqEntries, flags uint32
	_                           [7]uint32
	sq                          struct {
		head, tail uint32
		_          [4]uint32
		array      uint32
		_          [3]uint32
	}
	cq struct {
		head, tail uint32
		_          [3]uint32
		cqes       uint32
		_          [4]uint32
	}
}

const (
	sqeSize, cqeSize = 128, 16
	setupSQE128      = 1 << 10
	offsetSQEs       = 0x10000000
	enterGetEvents   = 1
	opPollAdd        = 6
	opCommand        = 46
)

func newRing(entries int) (*ring, error) {
	r := &ring{params: ringParams{flags: setupSQE128}}
	p := &r.params
	fd, _, errno := unix.Syscall(unix.SYS_IO_URING_SETUP, uintptr(entries), uintptr(unsafe.Pointer(p)), 0)
	if errno != 0 {
		return nil, fmt.Errorf("io_uring, which sysctl kernel.io_uring_disabled may forbid: %w", errno)
	}
	r.fd, r.capacity = int(fd), p.sqEntries
	var err1, err2 error
	r.queues, err1 = mapShared(r.fd, 0, int(max(p.sq.array+4*p.sqEntries, p.cq.cqes+cqeSize*p.cqEntries)))
	r.sqes, err2 = mapShared(r.fd, offsetSQEs, int(sqeSize*p.sqEntries))
	if err := errors.Join(err1, err2); err != nil {
		r.close()
		return nil, fmt.Errorf("map an io_uring: %w", err)
	}
	for i := range p.sqEntries {
		r.word(p.sq.array + 4*i).Store(i)
	}
	return r, nil
}

func mapShared(fd int, off int64, n int) ([]byte, error) {
	return unix.Mmap(fd, off, n, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED|unix.MAP_POPULATE)
}

// mapPrivate returns memory whose address the kernel may keep.
func mapPrivate(n int) ([]byte, error) {
	return unix.Mmap(-1, 0, n, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANONYMOUS)
}

func address(b []byte) uint64 { return uint64(uintptr(unsafe.Pointer(&b[0]))) }

func (r *ring) close() {
	_, _, _ = unix.Munmap(r.queues), unix.Munmap(r.sqes), unix.Close(r.fd) // they fail only for what was never made
}

func (r *ring) word(off uint32) *atomic.Uint32 {
	return (*atomic.Uint32)(unsafe.Pointer(&r.queues[off]))
}

func (r *ring) add(op byte, fd int, id uint64) []byte {
	e := r.sqes[r.tail%r.capacity*sqeSize:][:sqeSize]
	r.tail++
	clear(e)
	e[0] = op
	binary.NativeEndian.PutUint32(e[4:], uint32(fd))
	binary.NativeEndian.PutUint64(e[32:], id)
	return e
}

// command adds a command for a driver, and returns the room for its arguments.
func (r *ring) command(fd int, op uint32, id uint64) []byte {
	e := r.add(opCommand, fd, id)
	binary.NativeEndian.PutUint32(e[8:], op)
	return e[48:]
}

// poll adds a wait until a descriptor can be read.
func (r *ring) poll(fd int, id uint64) {
	binary.NativeEndian.PutUint16(r.add(opPollAdd, fd, id)[28:], unix.POLLIN)
}

// wait submits what was added, and calls f for at least one result.
func (r *ring) wait(f func(id uint64, result int32)) error {
	p := &r.params
	r.word(p.sq.tail).Store(r.tail)
	head := r.word(p.cq.head)
	for {
		n := r.tail - r.word(p.sq.head).Load()
		if n == 0 && head.Load() != r.word(p.cq.tail).Load() {
			break
		}
		if _, _, errno := unix.Syscall6(unix.SYS_IO_URING_ENTER, uintptr(r.fd), uintptr(n), 1, enterGetEvents, 0, 0); errno != 0 && errno != unix.EINTR {
			return fmt.Errorf("io_uring_enter: %w", errno)
		}
	}
	for end := r.word(p.cq.tail).Load(); head.Load() != end; head.Add(1) {
		e := r.queues[p.cq.cqes+head.Load()%p.cqEntries*cqeSize:]
		f(binary.NativeEndian.Uint64(e), int32(binary.NativeEndian.Uint32(e[8:])))
	}
	return nil
}
