package rdmaio

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"
	"golang.org/x/sys/unix"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// line is a socket with a goroutine that counts the bytes that arrive, and has callers do that when
// it may, as sessions do.
type line struct {
	tb    testing.TB
	inbox *Inbox
	far   net.Conn
	near  *net.TCPConn
	raw   syscall.RawConn
	got   atomic.Int64 // bytes
	led   atomic.Int64 // of them received by callers
	ended chan struct{}

	mu   sync.Mutex
	want int64 // a caller waits for so many bytes without receiving itself; 0 if none does
}

// arrived ends the wait of that caller if enough has arrived or ctx has ended: the line's goroutine
// calls it before it asks whether callers receive. It reports whether nobody waits.
func (l *line) arrived(ctx context.Context) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.want > 0 && (l.got.Load() >= l.want || ctx.Err() != nil) {
		l.want = 0
		l.inbox.Left()
	}
	return l.want == 0
}

func newLine(tb testing.TB, i *Inbox) *line {
	tb.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		tb.Fatal(err)
	}
	defer func() { _ = ln.Close() }()
	near, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		tb.Fatal(err)
	}
	far, err := ln.Accept()
	if err != nil {
		tb.Fatal(err)
	}
	l := &line{tb: tb, inbox: i, far: far, near: near.(*net.TCPConn), ended: make(chan struct{})}
	if l.raw, err = l.near.SyscallConn(); err != nil {
		tb.Fatal(err)
	}
	go l.run()
	tb.Cleanup(func() {
		_ = l.far.Close()
		<-l.ended
		_ = l.near.Close()
	})
	return l
}

func (l *line) run() {
	defer close(l.ended)
	for b := make([]byte, 64); ; {
		n, err := l.near.Read(b)
		if err != nil {
			return
		}
		l.got.Add(int64(n))
		l.arrived(context.Background())
		l.inbox.Check()
		if !l.inbox.CallersReceive() {
			continue
		}
		if back, take, err := l.inbox.HandOver(l.raw, l.receive); err == nil {
			<-back
			take()
		}
	}
}

// receive takes what is there.
func (l *line) receive(bool) {
	_ = l.raw.Read(func(fd uintptr) bool {
		for b := make([]byte, 64); ; {
			n, err := unix.Read(int(fd), b)
			if n <= 0 || err != nil {
				return true
			}
			l.got.Add(int64(n))
			l.led.Add(int64(n))
		}
	})
}

func (l *line) send(n int) {
	if _, err := l.far.Write(make([]byte, n)); err != nil {
		l.tb.Error(err)
	}
}

// count waits for so many bytes.
type count struct {
	of   *line
	want int64
}

func (c *count) Over() bool { return c.of.got.Load() >= c.want }

// await waits for bytes as callers do. It reports whether it has received them itself.
func (c *count) await(ctx context.Context, i *Inbox) bool {
	if i.Wait(ctx, c, true) {
		return true
	}
	c.of.mu.Lock()
	c.of.want = c.want
	c.of.mu.Unlock()
	for !c.of.arrived(ctx) {
		time.Sleep(10 * time.Microsecond)
	}
	return false
}

func openInbox(tb testing.TB) *Inbox {
	tb.Helper()
	i, err := NewInbox()
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(i.Close)
	return i
}

// handOver sends single bytes that one caller awaits, until callers receive them.
func (l *line) handOver() {
	l.tb.Helper()
	for before := l.led.Load(); l.led.Load() == before; {
		want := &count{l, l.got.Load() + 1}
		l.send(1)
		want.await(l.tb.Context(), l.inbox)
	}
}

func TestInboxCallersReceive(t *testing.T) {
	t.Parallel()
	i := openInbox(t)
	a, b := newLine(t, i), newLine(t, i)
	a.handOver()
	b.handOver()
	before := a.led.Load() + b.led.Load()
	const rounds = 2000
	for range rounds {
		wantA, wantB := &count{a, a.got.Load() + 1}, &count{b, b.got.Load() + 1}
		a.send(1)
		b.send(1)
		wantA.await(t.Context(), i)
		wantB.await(t.Context(), i)
	}
	if a.led.Load()+b.led.Load() == before {
		t.Errorf("callers received none of %d bytes", 2*rounds)
	}
}

func TestInboxGoesBack(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(i *Inbox){
		"when no caller comes any more":     func(*Inbox) {},
		"when something else is awaited":    (*Inbox).Need,
		"when a second caller waits, too":   func(i *Inbox) { i.Wait(t.Context(), &count{want: 1}, false); i.Left() },
		"when callers receive only in vain": func(i *Inbox) { i.alone.Store(-vainPause); i.needed.Notify() },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			i := openInbox(t)
			l := newLine(t, i)
			l.handOver()
			end(i)
			led, want := l.led.Load(), &count{l, l.got.Load() + 1}
			l.send(1) // nobody waits for it
			for !want.Over() {
				time.Sleep(time.Millisecond)
			}
			if l.led.Load() != led {
				t.Error("a caller received the byte, though none had asked for it")
			}
		})
	}
}

// TestInboxInterrupts ends the wait of a caller that receives, in all ways but an arrival.
func TestInboxInterrupts(t *testing.T) {
	t.Parallel()
	i := openInbox(t)
	l := newLine(t, i)
	ctx, cancel := context.WithCancel(t.Context())
	l.handOver()
	time.AfterFunc(5*absence, cancel) // by then the inbox's goroutine watches the caller
	if (&count{l, 1 << 40}).await(ctx, i); ctx.Err() == nil {
		t.Error("the wait ended before its context")
	}
	for range 3 * vainEnough {
		l.handOver()
		done := &flag{}
		time.AfterFunc(absence/2, func() {
			done.Store(true)
			i.Check()
		})
		if !i.Wait(t.Context(), done, true) {
			for !done.Load() {
				time.Sleep(10 * time.Microsecond)
			}
			i.Left()
		}
	}
}

type flag struct{ atomic.Bool }

func (f *flag) Over() bool { return f.Load() }

// TestInboxStress has few and many callers wait in turns: none may wait for ever.
func TestInboxStress(t *testing.T) {
	t.Parallel()
	i := openInbox(t)
	lines := []*line{newLine(t, i), newLine(t, i), newLine(t, i)}
	for round := range 60 {
		var callers sync.WaitGroup
		for n := range round%3 + 1 {
			l := lines[(round+n)%3]
			callers.Go(func() {
				for range 50 {
					want := &count{l, l.got.Load() + 1}
					l.send(1)
					want.await(t.Context(), i)
				}
			})
		}
		callers.Wait()
	}
}

func TestInboxClosed(t *testing.T) {
	t.Parallel()
	i := openInbox(t)
	l := newLine(t, i)
	l.handOver()
	i.Close()
	if _, _, err := i.HandOver(l.raw, l.receive); err == nil {
		t.Error("a closed inbox takes a socket")
	}
	var none *Inbox // each session receives for itself
	none.Need()
	none.Check()
	none.Close()
	if none.CallersReceive() || none.Wait(t.Context(), &flag{}, true) {
		t.Error("callers receive for an inbox that does not exist")
	}
	none.Left()
}
