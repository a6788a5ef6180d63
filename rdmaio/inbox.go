package rdmaio

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/internal/wait"
)

// Inbox lets a caller that waits for an answer of one of several sessions receive for all of them.
// Then no goroutine has to be woken that would only wake the caller. That pays while one caller
// waits at a time. The sessions' goroutines hand their sockets over to the inbox then, and take them
// back when several callers wait, or none. All methods may be called from any goroutine, and on a
// nil Inbox, which takes no socket.
type Inbox struct {
	epoll *os.File // the sockets that were handed over and the bell; it lies in Go's own poller
	raw   syscall.RawConn
	bell  int // an eventfd that interrupts the caller that receives
	ended chan struct{}

	turn   sync.Mutex // held by the caller that receives
	until  Awaited    // guarded by turn, like the rest of this block
	ctx    context.Context
	rung   bool
	vain   int // so many callers in a row got their answer another way
	spin   atomic.Int64
	events [8]unix.EpollEvent
	step   func(fd uintptr) bool

	active   atomic.Bool  // callers receive
	waiting  atomic.Int32 // callers that wait while another goroutine receives
	alone    atomic.Int32 // so many of them in a row were the only one
	handling atomic.Bool  // what has arrived is being handled; Over is asked afterwards
	leads    atomic.Bool  // a caller is receiving
	led      atomic.Bool  // a caller has received since the last look
	needed   wait.Signal  // ends the hand-over

	mu      sync.Mutex
	closed  bool
	begun   chan struct{}   // gets an element when the hand-over begins
	back    chan struct{}   // closed when the hand-over ends
	leader  context.Context // of the caller that receives, or nil
	watched bool            // the inbox's goroutine waits for that caller to leave
	sockets map[int32]*handed
	lastID  int32
}

// Awaited is what a caller waits for.
type Awaited interface {
	// Over reports whether the wait has ended. It must not block.
	Over() bool
}

type handed struct {
	mu      sync.Mutex       // held while receive runs
	receive func(ended bool) // nil once the socket was taken back
}

const (
	bellID      = 0
	aloneEnough = 16                   // after so many callers in a row that waited alone, callers receive
	absence     = 2 * time.Millisecond // for so long nobody receives when no caller comes any more
	vainEnough  = 8                    // after so many in a row that received in vain, they don't for vainPause callers
	vainPause   = 4096
)

// NewInbox returns an inbox, which must be closed.
func NewInbox() (*Inbox, error) {
	fd, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("rdmaio: create an epoll instance: %w", err)
	}
	err = unix.SetNonblock(fd, true) // has os.NewFile put it into Go's poller
	i := &Inbox{
		epoll: os.NewFile(uintptr(fd), "epoll"), bell: -1, ended: make(chan struct{}),
		needed: wait.NewSignal(), begun: make(chan struct{}, 1), sockets: map[int32]*handed{},
	}
	i.step = i.once
	if err == nil {
		i.raw, err = i.epoll.SyscallConn()
	}
	if err == nil {
		i.bell, err = unix.Eventfd(0, unix.EFD_NONBLOCK|unix.EFD_CLOEXEC)
	}
	if err == nil {
		err = i.watch(uintptr(i.bell), bellID)
	}
	if err != nil {
		i.closeFiles()
		return nil, fmt.Errorf("rdmaio: prepare an inbox: %w", err)
	}
	go i.run()
	return i, nil
}

// watch adds a descriptor. It is reported once for each arrival, so that whoever is told has to
// take all that is there.
func (i *Inbox) watch(fd uintptr, id int32) error {
	var failed error
	err := i.raw.Control(func(epoll uintptr) {
		failed = unix.EpollCtl(int(epoll), unix.EPOLL_CTL_ADD, int(fd), &unix.EpollEvent{Events: unix.EPOLLIN | unix.EPOLLRDHUP | unix.EPOLLET, Fd: id})
	})
	return errors.Join(err, failed)
}

func (i *Inbox) closeFiles() {
	_ = i.epoll.Close()
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.bell >= 0 {
		_ = unix.Close(i.bell)
		i.bell = -1
	}
}

// Close ends the hand-over for good. Nobody may wait any more.
func (i *Inbox) Close() {
	if i == nil {
		return
	}
	i.mu.Lock()
	i.closed = true
	i.mu.Unlock()
	i.needed.Notify()
	i.begin()
	<-i.ended
	i.closeFiles()
}

// Wait receives until a is over or ctx ends, and returns true. It returns false at once if the
// sessions' goroutines receive. Then the caller waits by its own means, and whoever ends that wait
// calls Left. alone says that nothing else is awaited, as far as the caller knows. The end of ctx is
// noticed within 5 ms.
func (i *Inbox) Wait(ctx context.Context, a Awaited, alone bool) bool {
	if i == nil {
		return false
	}
	others := i.waiting.Add(1) - 1 // before active is read: see CallersReceive
	switch {
	case !alone || others > 0:
		i.alone.Store(0)
	case !i.active.Load():
		i.alone.Add(1)
		return false
	case i.turn.TryLock():
		i.waiting.Add(-1)
		if i.lead(ctx, a) {
			return true
		}
		i.waiting.Add(1) // the hand-over has ended
		return false
	}
	if i.active.Load() {
		i.needed.Notify()
	}
	return false
}

// Spin sets how long a caller that receives polls before it sleeps.
func (i *Inbox) Spin(d time.Duration) {
	if i != nil {
		i.spin.Store(int64(d))
	}
}

// Left ends a wait for which Wait has returned false.
func (i *Inbox) Left() {
	if i != nil {
		i.waiting.Add(-1)
	}
}

// lead has a caller receive, and reports whether its wait has ended. It releases the turn.
func (i *Inbox) lead(ctx context.Context, a Awaited) bool {
	defer i.turn.Unlock()
	i.led.Store(true)
	i.mu.Lock()
	i.leader = ctx
	i.mu.Unlock()
	i.leads.Store(true)
	i.until, i.ctx, i.rung = a, ctx, false
	_ = i.raw.Read(i.step) // fails only once the inbox is closed
	i.until, i.ctx = nil, nil
	i.leads.Store(false)
	i.noLeader()
	if !i.active.Load() && !a.Over() && ctx.Err() == nil {
		return false
	}
	if i.vain++; !i.rung {
		i.vain = 0
	} else if i.vain >= vainEnough {
		i.vain = 0
		i.alone.Store(-vainPause)
		i.needed.Notify()
	}
	return true
}

func (i *Inbox) noLeader() {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.leader = nil
	if i.watched {
		i.watched = false
		i.needed.Notify()
	}
}

// once handles what has arrived. It returns false to be called again at the next arrival.
func (i *Inbox) once(epoll uintptr) bool {
	spin := time.Duration(i.spin.Load())
	for {
		n := i.look(epoll)
		if n == 0 && spin > 0 {
			for begun := time.Now(); n == 0 && time.Since(begun) < spin; {
				n = i.look(epoll)
			}
		}
		i.handling.Store(true)
		for _, e := range i.events[:n] {
			i.deliver(e.Fd, e.Events&(unix.EPOLLRDHUP|unix.EPOLLHUP|unix.EPOLLERR) != 0)
		}
		i.handling.Store(false)
		if i.until.Over() || i.ctx.Err() != nil || !i.active.Load() {
			return true
		}
		if n == 0 || n < len(i.events) && spin == 0 {
			return false // what has arrived since is reported anew
		}
	}
}

// look returns how many events there are now.
func (i *Inbox) look(epoll uintptr) int {
	n, _, errno := unix.RawSyscall6(unix.SYS_EPOLL_PWAIT, epoll, uintptr(unsafe.Pointer(&i.events[0])), uintptr(len(i.events)), 0, 0, 0)
	if errno != 0 {
		return 0
	}
	return int(n)
}

func (i *Inbox) deliver(id int32, ended bool) {
	if id == bellID {
		i.rung = true
		return
	}
	i.mu.Lock()
	l := i.sockets[id]
	i.mu.Unlock()
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.receive != nil {
		l.receive(ended)
	}
}

// Check must be called when something that a caller may wait for is over. It interrupts a caller
// that receives, unless that is handling an arrival and will ask Over anyway.
func (i *Inbox) Check() {
	if i != nil && !i.handling.Load() && i.leads.Load() {
		i.ring()
	}
}

func (i *Inbox) ring() {
	i.mu.Lock()
	defer i.mu.Unlock()
	if one := [8]byte{1}; i.bell >= 0 { // more than zero in either byte order
		_, _ = unix.Write(i.bell, one[:])
	}
}
