package kernel

import (
	"encoding/binary"
	"errors"
	"fmt"
	"runtime"
	"strconv"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/volume/frontend/nbd"
)

const (
	sector         = 512
	queueDepth     = 64
	longestRequest = 512 << 10 // bytes; each request has a buffer of this size

	ublkFetch  = 3<<30 | 16<<16 | 'u'<<8 | 0x20
	ublkCommit = ublkFetch + 1 // and fetch the next request
	descriptor = 24            // bytes of struct ublksrv_io_desc
	bellID     = queueDepth    // in the ring; other IDs are tags
)

// queue passes the requests of a ublk device on to a forwarder.
type queue struct {
	device, bell         int // descriptors
	descriptors, buffers []byte
	forwarder            nbd.Forwarder
	ended                chan struct{}

	mu      sync.Mutex
	answers []answer
	closing bool
}

type answer struct {
	tag    uint64
	result int32 // bytes, or a negative error number
}

// openQueue returns a queue, which has to be run and then closed.
func openQueue(index int) (*queue, error) {
	q := &queue{ended: make(chan struct{})}
	q.forwarder.Done = q.done
	path := "/dev/ublkc" + strconv.Itoa(index)
	var errs [4]error
	q.device, errs[0] = unix.Open(path, unix.O_RDWR|unix.O_CLOEXEC, 0)
	q.bell, errs[1] = unix.Eventfd(0, unix.EFD_CLOEXEC|unix.EFD_NONBLOCK)
	q.descriptors, errs[2] = unix.Mmap(q.device, 0, unix.Getpagesize(), unix.PROT_READ, unix.MAP_SHARED|unix.MAP_POPULATE)
	q.buffers, errs[3] = mapPrivate(queueDepth * longestRequest)
	for _, err := range errs {
		if err != nil {
			q.release()
			return nil, fmt.Errorf("open %s: %w", path, err)
		}
	}
	return q, nil
}

func (q *queue) release() {
	_, _, _, _ = unix.Munmap(q.descriptors), unix.Munmap(q.buffers), unix.Close(q.device), unix.Close(q.bell) // they fail only for what was never made
}

// close ends run. Requests without an answer wait for the next keeper. The forwarder must have ended.
func (q *queue) close() {
	q.mu.Lock()
	q.closing = true
	q.mu.Unlock()
	q.ring()
	<-q.ended
	q.release()
}

func (q *queue) ring() {
	one := [8]byte{1} // more than zero in either byte order
	_, _ = unix.Write(q.bell, one[:])
}

func (q *queue) done(r nbd.Request, code nbd.Code) {
	a := answer{r.Tag, int32(len(r.Data))}
	if code != nbd.OK {
		a.result = -int32(unix.EIO)
	}
	q.mu.Lock()
	q.answers = append(q.answers, a)
	first := len(q.answers) == 1
	q.mu.Unlock()
	if first {
		q.ring()
	}
}

func (q *queue) buffer(tag uint64) []byte { return q.buffers[tag*longestRequest:][:longestRequest] }

// run serves until close. It keeps its thread, to which the kernel binds the queue: the thread's end tells it that the keeper has gone.
func (q *queue) run() error {
	runtime.LockOSThread()
	defer close(q.ended)
	r, err := newRing(queueDepth + 1)
	if err != nil {
		return err
	}
	defer r.close()
	ask := func(op uint32, a answer) {
		c := r.command(q.device, op, a.tag)
		binary.NativeEndian.PutUint16(c[2:], uint16(a.tag))
		binary.NativeEndian.PutUint32(c[4:], uint32(a.result))
		binary.NativeEndian.PutUint64(c[8:], address(q.buffer(a.tag)))
	}
	for tag := range uint64(queueDepth) {
		ask(ublkFetch, answer{tag: tag})
	}
	r.poll(q.bell, bellID)
	var requests []nbd.Request
	var failed error
	take := func(id uint64, result int32) {
		switch {
		case id == bellID:
			var count [8]byte
			_, _ = unix.Read(q.bell, count[:])
			r.poll(q.bell, bellID)
		case result < 0:
			failed = fmt.Errorf("the kernel has ended the disk: %w", unix.Errno(-result))
		default:
			if request, ok := q.request(id); ok {
				requests = append(requests, request)
			} else {
				q.done(request, nbd.ErrUnsupported)
			}
		}
	}
	for closing := false; !closing; requests = requests[:0] {
		if err := errors.Join(r.wait(take), failed); err != nil {
			return err
		}
		if len(requests) > 0 {
			q.forwarder.Send(requests)
		}
		q.mu.Lock()
		for _, a := range q.answers {
			ask(ublkCommit, a)
		}
		q.answers, closing = q.answers[:0], q.closing
		q.mu.Unlock()
	}
	return nil
}

// request reads what the kernel wants. It returns false for an unknown operation.
func (q *queue) request(tag uint64) (nbd.Request, bool) {
	d := q.descriptors[tag*descriptor:]
	r := nbd.Request{Tag: tag, Length: binary.NativeEndian.Uint32(d[4:]) * sector, Off: binary.NativeEndian.Uint64(d[8:]) * sector}
	switch uint8(binary.NativeEndian.Uint32(d)) {
	case 0:
		r.Command, r.Data = nbd.Read, q.buffer(tag)[:r.Length]
	case 1:
		r.Command, r.Data = nbd.Write, q.buffer(tag)[:r.Length]
	case 2:
		r.Command, r.Off = nbd.Flush, 0
	case 3:
		r.Command = nbd.Trim
	case 5:
		r.Command = nbd.WriteZeroes
	default:
		return r, false
	}
	return r, true
}
