package rdmaio

import (
	"errors"
	"fmt"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Need has the sessions' goroutines receive, because something is awaited for which no caller does.
func (i *Inbox) Need() {
	if i != nil && i.active.Load() {
		i.needed.Notify()
	}
}

// CallersReceive reports whether callers receive from now on. A session's goroutine asks this before it
// waits for more, and then calls HandOver.
func (i *Inbox) CallersReceive() bool {
	if i == nil {
		return false
	}
	if i.active.Load() {
		return true
	}
	if i.alone.Load() < aloneEnough || i.waiting.Load() > 0 {
		return false
	}
	i.begin()
	if i.waiting.Load() > 0 { // that caller may have found that callers don't receive
		i.needed.Notify()
	}
	return true
}

func (i *Inbox) begin() {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.back == nil {
		i.back = make(chan struct{})
		i.alone.Store(0)
		i.active.Store(true)
		i.begun <- struct{}{}
	}
}

// HandOver has callers receive for a socket. They call receive when something has arrived, which has to
// take everything without waiting; ended says that the connection has ended. The session's
// goroutine waits until back is closed, or until it wants the socket back, and then calls take. Once
// take has returned, receive is not called any more; receive must not call take.
func (i *Inbox) HandOver(socket syscall.RawConn, receive func(ended bool)) (back <-chan struct{}, take func(), err error) {
	l := &handed{receive: receive}
	i.mu.Lock()
	if i.lastID++; i.lastID == bellID {
		i.lastID++
	}
	id := i.lastID
	i.sockets[id] = l
	back = i.back
	i.mu.Unlock()
	take = func() {
		_ = socket.Control(func(fd uintptr) { i.forget(fd) }) // fails if the socket is closed, which forgets it, too
		i.mu.Lock()
		delete(i.sockets, id)
		i.mu.Unlock()
		l.mu.Lock()
		defer l.mu.Unlock()
		l.receive = nil
	}
	var failed error
	err = socket.Control(func(fd uintptr) { failed = i.watch(fd, id) })
	if err = errors.Join(err, failed); err == nil && back == nil {
		err = errTakenBack
	}
	if err != nil {
		take()
		return nil, nil, fmt.Errorf("rdmaio: hand a socket over: %w", err)
	}
	return back, take, nil
}

var errTakenBack = errors.New("the hand-over has ended")

func (i *Inbox) forget(fd uintptr) {
	_ = i.raw.Control(func(epoll uintptr) { _ = unix.EpollCtl(int(epoll), unix.EPOLL_CTL_DEL, int(fd), nil) })
}

// run is the inbox's goroutine: it ends each hand-over.
func (i *Inbox) run() {
	defer close(i.ended)
	for range i.begun {
		i.standBy()
		i.mu.Lock()
		i.active.Store(false)
		select {
		case <-i.needed: // several callers have asked for this end
		default:
		}
		close(i.back)
		i.back = nil
		closed := i.closed
		i.mu.Unlock()
		i.ring()
		if closed {
			return
		}
	}
}

// standBy returns when the sessions' goroutines have to receive: when they are needed, or when no
// caller has received for a moment.
func (i *Inbox) standBy() {
	tick := time.NewTicker(absence)
	defer tick.Stop()
	for {
		select {
		case <-i.needed:
			return
		case <-tick.C:
		}
		if i.led.Swap(false) {
			continue
		}
		i.mu.Lock()
		ctx := i.leader
		i.watched = ctx != nil
		i.mu.Unlock()
		if ctx == nil {
			return
		}
		select { // a caller has been receiving for long
		case <-ctx.Done():
			i.ring()
		case <-i.needed:
			return
		}
	}
}
