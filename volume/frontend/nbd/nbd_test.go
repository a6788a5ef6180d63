package nbd

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"log/slog"
	"math"
	"net"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/gravenio/graven/internal/network/nbdwire"
	"github.com/gravenio/graven/test/await"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var (
	errBroken = errors.New("broken")
	errFenced = errors.New("fenced")
)

// memory is a disk in memory. hold, if it is set, is called before a write.
type memory struct {
	mu   sync.Mutex
	b    []byte
	err  error
	hold func(ctx context.Context)
}

func (m *memory) Size() uint64 { return uint64(len(m.b)) }

func (m *memory) Read(_ context.Context, p []byte, off uint64) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	copy(p, m.b[off:])
	return m.err
}

func (m *memory) Write(ctx context.Context, p []byte, off uint64) error {
	if m.hold != nil {
		m.hold(ctx)
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	copy(m.b[off:], p)
	return m.err
}

func (m *memory) Zero(_ context.Context, off, n uint64) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	clear(m.b[off : off+n])
	return m.err
}

func (m *memory) Discard(ctx context.Context, off, n uint64) error { return m.Zero(ctx, off, n) }

func (m *memory) fail(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.err = err
}

func codeOf(err error) (Code, bool) { return ErrIO, errors.Is(err, errFenced) }

// served serves a disk and returns the socket's path.
func served(t *testing.T, disk Disk) string {
	t.Helper()
	return servedBy(t, disk, func(ln net.Listener, _ *Options) net.Listener { return ln })
}

// servedBy is served with another listener or other options.
func servedBy(t *testing.T, disk Disk, change func(net.Listener, *Options) net.Listener) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "nbd")
	ln, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	opts := Options{Name: "v1", Code: codeOf, Logger: slog.New(slog.DiscardHandler)}
	ln = change(ln, &opts)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() {
		done <- Serve(ctx, ln, disk, opts)
	}()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return path
}

type client struct {
	t *testing.T
	net.Conn
}

func dial(t *testing.T, path string) *client {
	t.Helper()
	conn, err := net.Dial("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(time.Minute))
	c := &client{t, conn}
	if hello := c.read(18); !bytes.Equal(hello, []byte("NBDMAGICIHAVEOPT\x00\x03")) {
		t.Fatalf("the server begins with %q", hello)
	}
	c.send(uint32(3))
	return c
}

// Close hangs up at once. A plain close would not while a process that another test starts has a
// copy of the socket.
func (c *client) Close() error {
	if conn, ok := c.Conn.(*net.UnixConn); ok {
		if raw, err := conn.SyscallConn(); err == nil { // both directions in one step, as close does
			_ = raw.Control(func(fd uintptr) { _ = syscall.Shutdown(int(fd), syscall.SHUT_RDWR) })
		}
	}
	return c.Conn.Close()
}

func (c *client) read(n int) []byte {
	c.t.Helper()
	b := make([]byte, n)
	if _, err := io.ReadFull(c, b); err != nil {
		c.t.Fatalf("read %d bytes: %v", n, err)
	}
	return b
}

func (c *client) send(parts ...any) {
	c.t.Helper()
	var b bytes.Buffer
	for _, p := range parts {
		if err := binary.Write(&b, binary.BigEndian, p); err != nil {
			c.t.Fatal(err)
		}
	}
	if _, err := c.Write(b.Bytes()); err != nil {
		c.t.Fatal(err)
	}
}

func (c *client) option(option uint32, data []byte) {
	c.t.Helper()
	c.send(uint64(nbdwire.MagicOption), option, uint32(len(data)), data)
}

// answer reads a reply to an option.
func (c *client) answer(option uint32) (kind uint32, data []byte) {
	c.t.Helper()
	head := c.read(20)
	if binary.BigEndian.Uint64(head) != nbdwire.MagicOptionReply || binary.BigEndian.Uint32(head[8:]) != option {
		c.t.Fatalf("reply %x to option %d", head, option)
	}
	return binary.BigEndian.Uint32(head[12:]), c.read(int(binary.BigEndian.Uint32(head[16:])))
}

func infoRequest(name string, asked ...uint16) []byte {
	b := binary.BigEndian.AppendUint32(nil, uint32(len(name)))
	b = binary.BigEndian.AppendUint16(append(b, name...), uint16(len(asked)))
	for _, a := range asked {
		b = binary.BigEndian.AppendUint16(b, a)
	}
	return b
}

// choose chooses the disk.
func (c *client) choose() {
	c.t.Helper()
	c.option(nbdwire.OptGo, infoRequest(""))
	for {
		switch kind, data := c.answer(nbdwire.OptGo); kind {
		case nbdwire.RepInfo:
		case nbdwire.RepAck:
			return
		default:
			c.t.Fatalf("GO is answered with %#x, %q", kind, data)
		}
	}
}

func (c *client) request(flags, command uint16, cookie, off uint64, n uint32, data []byte) {
	c.t.Helper()
	c.send(uint32(nbdwire.MagicRequest), flags, command, cookie, off, n, data)
}

func (c *client) wantReply(cookie uint64, code Code) {
	c.t.Helper()
	head := c.read(nbdwire.ReplySize)
	got := Code(binary.BigEndian.Uint32(head[4:]))
	if binary.BigEndian.Uint32(head) != nbdwire.MagicReply || got != code ||
		binary.BigEndian.Uint64(head[8:]) != cookie {
		c.t.Fatalf("reply %x, want code %d to request %d", head, code, cookie)
	}
}

func (c *client) wantEnd() {
	c.t.Helper()
	if n, err := c.Read(make([]byte, 1)); n > 0 || errors.Is(err, context.DeadlineExceeded) || err == nil {
		c.t.Errorf("the connection goes on: %d bytes, %v", n, err)
	}
}

func TestNegotiation(t *testing.T) {
	t.Parallel()
	path := served(t, &memory{b: make([]byte, 1<<20)})
	c := dial(t, path)
	c.option(77, []byte("x"))
	if kind, _ := c.answer(77); kind != nbdwire.RepErrUnsup {
		t.Errorf("an unknown option: %#x", kind)
	}
	c.option(nbdwire.OptList, nil)
	if kind, data := c.answer(nbdwire.OptList); kind != nbdwire.RepServer || string(data) != "\x00\x00\x00\x02v1" {
		t.Errorf("LIST: %#x, %q", kind, data)
	}
	if kind, _ := c.answer(nbdwire.OptList); kind != nbdwire.RepAck {
		t.Errorf("LIST ends with %#x", kind)
	}
	for _, bad := range [][]byte{nil, infoRequest("v1")[:5], append(infoRequest("v1"), 0), {255, 255, 255, 255, 0, 0}} {
		c.option(nbdwire.OptInfo, bad)
		if kind, _ := c.answer(nbdwire.OptInfo); kind != nbdwire.RepErrInvalid {
			t.Errorf("INFO with %x: %#x", bad, kind)
		}
	}
	c.option(nbdwire.OptInfo, infoRequest("v2"))
	if kind, _ := c.answer(nbdwire.OptInfo); kind != nbdwire.RepErrUnknown {
		t.Errorf("another export: %#x", kind)
	}
	c.option(nbdwire.OptGo, infoRequest("v1", nbdwire.InfoName))
	want := [][]byte{
		{0, nbdwire.InfoExport, 0, 0, 0, 0, 0, 0x10, 0, 0, 1, 0x6d},
		{0, nbdwire.InfoBlockSize, 0, 0, 0, 1, 0, 0, 0x10, 0, 2, 0, 0, 0},
		{0, nbdwire.InfoName, 'v', '1'},
	}
	for _, w := range want {
		if kind, data := c.answer(nbdwire.OptGo); kind != nbdwire.RepInfo || !bytes.Equal(data, w) {
			t.Errorf("GO: %#x, %x; want %x", kind, data, w)
		}
	}
	if kind, _ := c.answer(nbdwire.OptGo); kind != nbdwire.RepAck {
		t.Errorf("GO ends with %#x", kind)
	}
	c.request(0, nbdwire.CmdFlush, 1, 0, 0, nil)
	c.wantReply(1, OK)

	old := dial(t, path)
	old.option(nbdwire.OptExportName, []byte("v1"))
	if b := old.read(10); binary.BigEndian.Uint64(b) != 1<<20 || binary.BigEndian.Uint16(b[8:]) != exportFlags {
		t.Errorf("EXPORT_NAME: %x", b)
	}
	old.request(0, nbdwire.CmdFlush, 1, 0, 0, nil)
	old.wantReply(1, OK)

	stranger := dial(t, path)
	stranger.option(nbdwire.OptExportName, []byte("v2"))
	stranger.wantEnd()

	leaving := dial(t, path)
	leaving.option(nbdwire.OptAbort, nil)
	if kind, _ := leaving.answer(nbdwire.OptAbort); kind != nbdwire.RepAck {
		t.Errorf("ABORT: %#x", kind)
	}
	leaving.wantEnd()
}

func TestRequests(t *testing.T) {
	t.Parallel()
	disk := &memory{b: make([]byte, 1<<20)}
	c := dial(t, served(t, disk))
	c.choose()
	c.request(nbdwire.CmdFUA, nbdwire.CmdWrite, 1, 1000, 5, []byte("hello"))
	c.wantReply(1, OK)
	c.request(0, nbdwire.CmdRead, 2, 999, 7, nil)
	c.wantReply(2, OK)
	if got := c.read(7); string(got) != "\x00hello\x00" {
		t.Errorf("read %q", got)
	}
	c.request(nbdwire.CmdNoHole, nbdwire.CmdWriteZeroes, 3, 1001, 1, nil)
	c.wantReply(3, OK)
	c.request(0, nbdwire.CmdTrim, 4, 1003, 1, nil)
	c.wantReply(4, OK)
	if got := string(disk.b[1000:1005]); got != "h\x00l\x00o" {
		t.Errorf("the disk has %q", got)
	}
	for i, r := range []struct {
		flags, command uint16
		off            uint64
		n              uint32
		want           Code
	}{
		{0, nbdwire.CmdRead, 1<<20 - 1, 2, ErrInvalid},
		{0, nbdwire.CmdRead, math.MaxUint64, 2, ErrInvalid},
		{0, nbdwire.CmdRead, 0, MaxPayload + 1, ErrInvalid},
		{0, nbdwire.CmdWriteZeroes, 1 << 20, 1, ErrNoSpace},
		{0, nbdwire.CmdTrim, 0, math.MaxUint32, ErrInvalid},
		{0, 99, 0, 0, ErrInvalid},
		{1 << 4, nbdwire.CmdWriteZeroes, 0, 1, ErrInvalid},
		{nbdwire.CmdNoHole, nbdwire.CmdTrim, 0, 1, ErrInvalid},
	} {
		c.request(r.flags, r.command, uint64(i), r.off, r.n, nil)
		c.wantReply(uint64(i), r.want)
	}
	c.request(0, nbdwire.CmdWrite, 5, 1<<20-1, 2, []byte("xx")) // its data must not be taken for a request
	c.wantReply(5, ErrNoSpace)
	disk.fail(errBroken)
	c.request(0, nbdwire.CmdRead, 6, 0, 10, nil)
	c.wantReply(6, ErrIO)
	disk.fail(errFenced)
	c.request(0, nbdwire.CmdRead, 7, 0, 10, nil)
	c.wantEnd()
}

// quick is a disk that does at once what lies below its middle.
type quick struct{ *memory }

type ended struct{ err error }

func (e ended) Ended() bool { return e.err == nil }
func (e ended) Wait() error { return e.err }

func (q quick) isNow(off uint64) bool { return off < uint64(len(q.b))/2 }

func (q quick) ReadNow(ctx context.Context, p []byte, off uint64) bool {
	return q.isNow(off) && q.Read(ctx, p, off) == nil
}

func (q quick) Start(ctx context.Context, p []byte, off uint64) Started {
	if !q.isNow(off) {
		return nil
	}
	return ended{q.Write(ctx, p, off)}
}

// Requests that arrive together are all answered, whichever way each is done.
func TestRequestsTogether(t *testing.T) {
	t.Parallel()
	const n, size = 200, 1 << 20
	disk := quick{&memory{b: make([]byte, size)}}
	c := dial(t, served(t, disk))
	c.choose()
	for round := range 20 {
		var all []byte
		add := func(command uint16, cookie int, off uint64, length uint32, data []byte) {
			for _, v := range []any{uint32(nbdwire.MagicRequest), uint16(0), command, uint64(cookie), off, length} {
				all, _ = binary.Append(all, binary.BigEndian, v)
			}
			all = append(all, data...)
		}
		place := func(i int) uint64 { return uint64(i) * (size / n) / 8 * 8 }
		commands := map[uint64]uint16{}
		for i := range n {
			switch (i + round) % 4 {
			case 0:
				commands[uint64(i)] = nbdwire.CmdRead
				add(nbdwire.CmdRead, i, place(i), 8, nil)
			case 1:
				commands[uint64(i)] = nbdwire.CmdFlush
				add(nbdwire.CmdFlush, i, 0, 0, nil)
			default:
				commands[uint64(i)] = nbdwire.CmdWrite
				add(nbdwire.CmdWrite, i, place(i), 8, binary.BigEndian.AppendUint64(nil, uint64(round*n+i)))
			}
		}
		go func() { _, _ = c.Write(all) }() // if it fails, replies are missing
		for range n {
			head := c.read(nbdwire.ReplySize)
			cookie := binary.BigEndian.Uint64(head[8:])
			command, ok := commands[cookie]
			if delete(commands, cookie); !ok || binary.BigEndian.Uint32(head[4:]) != 0 {
				t.Fatalf("reply %x", head)
			}
			if command == nbdwire.CmdRead {
				if got := binary.BigEndian.Uint64(c.read(8)); got != 0 && got%n != cookie {
					t.Fatalf("place %d has %d", cookie, got)
				}
			}
		}
	}
	disk.fail(errBroken)
	for _, off := range []uint64{0, size - 8} {
		c.request(0, nbdwire.CmdWrite, 1, off, 8, make([]byte, 8))
		c.wantReply(1, ErrIO)
		c.request(0, nbdwire.CmdRead, 2, off, 8, nil)
		c.wantReply(2, ErrIO)
	}
	disk.fail(errFenced)
	c.request(0, nbdwire.CmdWrite, 1, 0, 8, make([]byte, 8))
	c.wantEnd()
}

// A reply that could leave with the next one does not wait for it if that takes time.
func TestReplyDoesNotWaitForNextRequest(t *testing.T) {
	t.Parallel()
	disk, answered := quick{&memory{b: make([]byte, 1<<20)}}, make(chan struct{})
	disk.hold = func(ctx context.Context) {
		select {
		case <-answered:
		case <-ctx.Done():
		}
	}
	c := dial(t, served(t, disk))
	c.choose()
	c.send(uint32(nbdwire.MagicRequest), uint16(0), uint16(nbdwire.CmdRead), uint64(1), uint64(0), uint32(8),
		uint32(nbdwire.MagicRequest), uint16(0), uint16(nbdwire.CmdWrite), uint64(2), uint64(1<<20-8), uint32(8),
		make([]byte, 8))
	c.wantReply(1, OK)
	c.read(8)
	close(answered)
	c.wantReply(2, OK)
}

// A client that breaks the protocol loses its connection, and no other.
func TestGarbage(t *testing.T) {
	t.Parallel()
	path := served(t, &memory{b: make([]byte, 1<<20)})
	good := dial(t, path)
	good.choose()
	for name, send := range map[string]func(c *client){
		"no option": func(c *client) { c.send(uint64(1), uint64(2)) },
		"a huge option": func(c *client) {
			c.send(uint64(nbdwire.MagicOption), uint32(nbdwire.OptGo), uint32(math.MaxUint32))
		},
		"no request":   func(c *client) { c.choose(); c.send(make([]byte, nbdwire.RequestSize)) },
		"a huge write": func(c *client) { c.choose(); c.request(0, nbdwire.CmdWrite, 1, 0, math.MaxUint32, nil) },
		"half a request": func(c *client) {
			c.choose()
			c.send(uint32(nbdwire.MagicRequest))
			_ = c.Conn.(*net.UnixConn).CloseWrite()
		},
		"half its data": func(c *client) {
			c.choose()
			c.request(0, nbdwire.CmdWrite, 1, 0, 9, []byte("x"))
			_ = c.Conn.(*net.UnixConn).CloseWrite()
		},
		"it disconnects": func(c *client) { c.choose(); c.request(0, nbdwire.CmdDisconnect, 1, 0, 0, nil) },
		"unknown clients": func(c *client) {
			c.send(uint64(nbdwire.MagicOption), uint32(nbdwire.OptExportName), uint32(2), []byte("v2"))
		},
	} {
		c := dial(t, path)
		send(c)
		c.wantEnd()
		good.request(0, nbdwire.CmdRead, 1, 0, 1, nil)
		good.wantReply(1, OK)
		if b := good.read(1); b[0] != 0 {
			t.Errorf("%s: it has written", name)
		}
	}
}

// A write that a client has left behind never takes effect after one of its next connection.
func TestOldWritesEndBeforeNewOnes(t *testing.T) {
	t.Parallel()
	held := make(chan struct{}, 1)
	disk := &memory{b: make([]byte, 4096)}
	disk.hold = func(ctx context.Context) {
		select {
		case held <- struct{}{}:
			<-ctx.Done() // the first write waits
		default:
		}
	}
	path := served(t, disk)
	old := dial(t, path)
	old.choose()
	old.request(0, nbdwire.CmdWrite, 1, 0, 3, []byte("old"))
	await.Until(t, "the write is held", func() bool { return len(held) > 0 })
	old.request(0, nbdwire.CmdWrite, 2, 0, 3, []byte("old"))
	_ = old.Close()
	c := dial(t, path)
	c.choose()
	c.request(0, nbdwire.CmdWrite, 3, 0, 3, []byte("new"))
	c.wantReply(3, OK)
	c.request(0, nbdwire.CmdRead, 4, 0, 3, nil)
	c.wantReply(4, OK)
	if got := c.read(3); string(got) != "new" {
		t.Errorf("the disk has %q", got)
	}
}

// lagging is a disk on which a write takes effect only when Settle waits for it.
type lagging struct {
	memory
	late chan []byte // capacity 1
}

func (l *lagging) Write(ctx context.Context, p []byte, _ uint64) error {
	l.late <- bytes.Clone(p)
	<-ctx.Done()
	return ctx.Err()
}

func (l *lagging) Settle(ctx context.Context) error {
	select {
	case p := <-l.late:
		return l.memory.Write(ctx, p, 0)
	default:
		return nil
	}
}

// What a client has left behind has happened, or never will, when its next connection reads.
func TestWritesLeftBehindAreSettled(t *testing.T) {
	t.Parallel()
	disk := &lagging{memory{b: make([]byte, 4096)}, make(chan []byte, 1)}
	path := served(t, disk)
	old := dial(t, path)
	old.choose()
	old.request(0, nbdwire.CmdWrite, 1, 0, 4, []byte("late"))
	await.Until(t, "the write has begun", func() bool { return len(disk.late) > 0 })
	_ = old.Close()
	c := dial(t, path)
	c.choose()
	c.request(0, nbdwire.CmdRead, 2, 0, 4, nil)
	c.wantReply(2, OK)
	if got := c.read(4); string(got) != "late" {
		t.Errorf("the next connection reads %q", got)
	}
}

// hanging is a disk whose reads never end, such as of a store that hangs.
type hanging struct {
	lagging
	reads chan struct{} // closed at the end of the test
	begun chan struct{}
}

func (h *hanging) Read(context.Context, []byte, uint64) error {
	close(h.begun)
	<-h.reads
	return nil
}

// A client that was killed while its read hangs does not keep the next one from writing.
func TestHangingReadLocksNobodyOut(t *testing.T) {
	t.Parallel()
	disk := &hanging{lagging{memory{b: make([]byte, 4096)}, make(chan []byte, 1)}, make(chan struct{}), make(chan struct{})}
	path := served(t, disk)
	t.Cleanup(func() { close(disk.reads) })
	old := dial(t, path)
	old.choose()
	old.request(0, nbdwire.CmdRead, 1, 0, 4, nil)
	<-disk.begun
	_ = old.Close()
	c := dial(t, path)
	c.choose()
	c.request(0, nbdwire.CmdWriteZeroes, 2, 0, 4, nil)
	c.wantReply(2, OK)
}

// So does one that has disconnected, but not for ever.
func TestHangingReadBeforeDisconnect(t *testing.T) {
	t.Parallel()
	disk := &hanging{lagging{memory{b: make([]byte, 4096)}, make(chan []byte, 1)}, make(chan struct{}), make(chan struct{})}
	path := servedBy(t, disk, func(ln net.Listener, o *Options) net.Listener { o.leaveTime = time.Millisecond; return ln })
	t.Cleanup(func() { close(disk.reads) })
	old := dial(t, path)
	old.choose()
	old.request(0, nbdwire.CmdRead, 1, 0, 4, nil)
	<-disk.begun
	old.request(0, nbdwire.CmdDisconnect, 2, 0, 0, nil)
	_ = old.Close()
	c := dial(t, path)
	c.choose()
	c.request(0, nbdwire.CmdWriteZeroes, 3, 0, 4, nil)
	c.wantReply(3, OK)
}

// What a client has sent before it disconnects is done, although it does not wait for the answers, and the next connection sees it.
func TestRequestsBeforeDisconnect(t *testing.T) {
	t.Parallel()
	for round := range 20 {
		disk := &memory{b: make([]byte, 80)}
		disk.hold = func(context.Context) { time.Sleep(time.Duration(round%3) * time.Millisecond) }
		path := served(t, disk)
		old := dial(t, path)
		old.choose()
		for i := range uint64(80) {
			old.request(0, nbdwire.CmdWrite, i, i, 1, []byte{1})
		}
		old.request(0, nbdwire.CmdDisconnect, 99, 0, 0, nil)
		_ = old.Close()
		c := dial(t, path)
		c.choose()
		c.request(0, nbdwire.CmdRead, 1, 0, 80, nil)
		c.wantReply(1, OK)
		if got := c.read(80); !bytes.Equal(got, bytes.Repeat([]byte{1}, 80)) {
			t.Errorf("round %d: the next connection reads %v", round, got)
		}
	}
}

// What a killed client has left in its socket is not done later, when others may have written since.
func TestRequestsThatWaitedInTheSocket(t *testing.T) {
	t.Parallel()
	goOn := make(chan struct{})
	var begun atomic.Int64
	disk := &memory{b: make([]byte, 4096)}
	disk.hold = func(context.Context) {
		if begun.Add(1) <= inFlight {
			<-goOn
		}
	}
	path := served(t, disk)
	killed, other := dial(t, path), dial(t, path)
	killed.choose()
	other.choose()
	for i := range uint64(inFlight) {
		killed.request(0, nbdwire.CmdWrite, i, 8, 1, []byte{1})
	}
	killed.request(0, nbdwire.CmdWrite, inFlight, 0, 3, []byte("old"))
	await.Until(t, "all writes have begun", func() bool { return begun.Load() >= inFlight })
	_ = killed.Close()
	other.request(0, nbdwire.CmdWrite, 1, 0, 3, []byte("new"))
	other.wantReply(1, OK)
	close(goOn)
	next := dial(t, path) // which waits for the killed client's requests
	next.choose()
	next.request(0, nbdwire.CmdRead, 1, 0, 3, nil)
	next.wantReply(1, OK)
	if got := next.read(3); string(got) != "new" {
		t.Errorf("the disk has %q", got)
	}
}

// A client that does not wait for its answers before it disconnects gets them all the same.
func TestAnswersBeforeDisconnect(t *testing.T) {
	t.Parallel()
	c := dial(t, served(t, &quickMemory{memory{b: make([]byte, 4096)}}))
	c.choose()
	var b bytes.Buffer
	for _, command := range []uint16{nbdwire.CmdRead, nbdwire.CmdDisconnect} {
		_ = binary.Write(&b, binary.BigEndian, []uint32{nbdwire.MagicRequest})
		_ = binary.Write(&b, binary.BigEndian, []uint16{0, command})
		_ = binary.Write(&b, binary.BigEndian, []uint64{7, 0})
		_ = binary.Write(&b, binary.BigEndian, []uint32{3})
	}
	c.send(b.Bytes())
	c.wantReply(7, OK)
	c.read(3)
	c.wantEnd()
}

// quickMemory is a disk whose reads need no waiting.
type quickMemory struct{ memory }

func (q *quickMemory) ReadNow(ctx context.Context, p []byte, off uint64) bool {
	return q.Read(ctx, p, off) == nil
}

func (q *quickMemory) Start(context.Context, []byte, uint64) Started { return nil }

// fullDisk is a disk that has no space for writes.
type fullDisk struct {
	memory
	asked atomic.Int64
}

func (d *fullDisk) Write(context.Context, []byte, uint64) error {
	d.asked.Add(1)
	return errors.New("full")
}

// Writes of the kernel that wait for space leave memory to reads, and end when their client goes.
func TestWritesThatWaitForSpace(t *testing.T) {
	t.Parallel()
	disk := &fullDisk{memory: memory{b: make([]byte, MaxPayload)}}
	path := servedBy(t, disk, func(ln net.Listener, o *Options) net.Listener {
		o.Code, o.leaveTime = func(error) (Code, bool) { return ErrNoSpace, false }, time.Hour
		return ln
	})
	linux, other := dial(t, path), dial(t, path)
	linux.choose()
	other.choose()
	linux.request(0, nbdwire.CmdWrite, 1, 0, MaxPayload, make([]byte, MaxPayload))
	await.Until(t, "the disk is asked twice", func() bool { return disk.asked.Load() >= 2 })
	var second bytes.Buffer
	parts := []any{
		uint32(nbdwire.MagicRequest), uint16(0), uint16(nbdwire.CmdWrite), uint64(2), uint64(0),
		uint32(MaxPayload), make([]byte, MaxPayload),
	}
	for _, part := range parts {
		_ = binary.Write(&second, binary.BigEndian, part)
	}
	written := make(chan struct{})
	go func() { // there is no memory for it
		defer close(written)
		_, _ = linux.Write(second.Bytes())
	}()
	other.request(0, nbdwire.CmdRead, 1, 0, 1, nil)
	other.wantReply(1, OK)
	other.read(1)
	_ = linux.Close()
	<-written
	next := dial(t, path)
	next.choose()
	next.request(0, nbdwire.CmdRead, 1, 0, 1, nil)
	next.wantReply(1, OK)
}

// slowStart is a listener whose first connection is served only once go on is closed, although it was negotiated.
type slowStart struct {
	net.Listener
	once       sync.Once
	negotiated chan struct{}
	goOn       chan struct{}
	closed     chan struct{}
}

func (l *slowStart) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err == nil {
		l.once.Do(func() { c = &slowConn{c.(*net.UnixConn), l} })
	}
	return c, err
}

type slowConn struct {
	*net.UnixConn
	l *slowStart
}

// SetDeadline is called without a deadline after the negotiation.
func (c *slowConn) SetDeadline(at time.Time) error {
	if at.IsZero() {
		close(c.l.negotiated)
		<-c.l.goOn
	}
	return c.UnixConn.SetDeadline(at)
}

func (c *slowConn) Close() error {
	defer func() { c.l.closed <- struct{}{} }()
	return c.UnixConn.Close()
}

// The same holds if the server has not begun to serve the first connection when the next one is there.
func TestOldWritesOfAnUnservedConnection(t *testing.T) {
	t.Parallel()
	disk := &memory{b: make([]byte, 4096)}
	slow := &slowStart{negotiated: make(chan struct{}), goOn: make(chan struct{}), closed: make(chan struct{}, 2)}
	path := servedBy(t, disk, func(ln net.Listener, _ *Options) net.Listener { slow.Listener = ln; return slow })
	old := dial(t, path)
	old.choose()
	old.request(0, nbdwire.CmdWrite, 1, 0, 3, []byte("old"))
	<-slow.negotiated
	_ = old.Close()
	c := dial(t, path)
	c.choose()
	c.request(0, nbdwire.CmdWrite, 2, 0, 3, []byte("new"))
	close(slow.goOn)
	<-slow.closed
	c.wantReply(2, OK)
	c.request(0, nbdwire.CmdRead, 3, 0, 3, nil)
	c.wantReply(3, OK)
	if got := c.read(3); string(got) != "new" {
		t.Errorf("the disk has %q", got)
	}
}

func FuzzHandshake(f *testing.F) {
	f.Add(binary.BigEndian.AppendUint32(nil, 3))
	f.Add(append([]byte{0, 0, 0, 3}, "IHAVEOPT\x00\x00\x00\x07\x00\x00\x00\x06\x00\x00\x00\x00\x00\x00"...))
	f.Add(append([]byte{0, 0, 0, 1}, "IHAVEOPT\x00\x00\x00\x01\x00\x00\x00\x02v1"...))
	meta := queries("v1", contextName)
	f.Add(append(append([]byte{0, 0, 0, 3}, "IHAVEOPT\x00\x00\x00\x08\x00\x00\x00\x00IHAVEOPT\x00\x00\x00\x0a\x00\x00\x00"+string(rune(len(meta)))...), meta...))
	f.Add(options(option(nbdwire.OptStructured, nil), option(nbdwire.OptList, nil),
		option(nbdwire.OptSetMeta, queries("v1@monday", contextName, changesContext+"sunday")),
		option(nbdwire.OptListMeta, queries("v1@sunday")), option(nbdwire.OptInfo, infoRequest("v1@friday")),
		option(nbdwire.OptGo, infoRequest("v1@monday", nbdwire.InfoName))))
	f.Fuzz(func(t *testing.T, b []byte) {
		all := week()
		s := newServer(&mappedMemory{memory{b: make([]byte, 4096)}}, Options{Name: "v1", Code: codeOf, Snapshots: all})
		c := s.add(t.Context(), &scripted{in: bytes.NewReader(b)})
		_ = c.handshake()
		c.closeSnapshot()
		c.cancel()
		if n := all.open.Load(); n != 0 {
			t.Errorf("%d snapshots are still open", n)
		}
	})
}

// scripted is a connection whose client sends what it will, and reads nothing.
type scripted struct {
	net.Conn
	in *bytes.Reader
}

func (s *scripted) Read(p []byte) (int, error)    { return s.in.Read(p) }
func (*scripted) Write(p []byte) (int, error)     { return len(p), nil }
func (*scripted) SetDeadline(time.Time) error     { return nil }
func (*scripted) SetReadDeadline(time.Time) error { return nil }

// options is what a client sends to negotiate.
func options(each ...[]byte) []byte { return append([]byte{0, 0, 0, 3}, bytes.Join(each, nil)...) }

func option(option uint32, data []byte) []byte {
	b := binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(nil, nbdwire.MagicOption), option)
	return append(binary.BigEndian.AppendUint32(b, uint32(len(data))), data...)
}

// Linux reports a full disk as a broken one, and its file systems lose what they were writing. So its writes wait for space. Clients that
// ask for structured replies get the error.
func TestNoSpace(t *testing.T) {
	t.Parallel()
	disk, attempts := &memory{b: make([]byte, 1<<20)}, 0
	path := servedBy(t, disk, func(ln net.Listener, o *Options) net.Listener {
		o.Code = func(error) (Code, bool) { return ErrNoSpace, false }
		return ln
	})
	disk.fail(errors.New("full"))
	other := dial(t, path)
	other.option(nbdwire.OptStructured, nil)
	if kind, _ := other.answer(nbdwire.OptStructured); kind != nbdwire.RepAck {
		t.Errorf("structured replies: %#x", kind)
	}
	other.choose()
	other.request(0, nbdwire.CmdWrite, 1, 0, 1, []byte("a"))
	other.wantReply(1, ErrNoSpace)

	disk.hold = func(context.Context) {
		if attempts++; attempts == 3 {
			disk.fail(nil)
		}
	}
	linux := dial(t, path)
	linux.choose()
	linux.request(0, nbdwire.CmdWrite, 1, 0, 1, []byte("b"))
	linux.wantReply(1, OK)
	if attempts != 3 {
		t.Errorf("the disk was asked %d times", attempts)
	}
	linux.request(0, nbdwire.CmdWrite, 2, 1<<20, 1, []byte("b")) // there will never be space
	linux.wantReply(2, ErrNoSpace)
}
