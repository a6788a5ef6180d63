package nvmetarget

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"
	"go.uber.org/goleak"
	"golang.org/x/time/rate"

	"github.com/gravenio/graven/internal/network/nvmewire"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/nvmehost"
	"github.com/gravenio/graven/volume/frontend/nbd"
	"github.com/gravenio/graven/volume/frontend/nbdproxy"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	hostNQN  = "nqn.2014-08.org.example:h1"
	sector   = 512
	diskSize = 4 << 20
)

// memory is a disk that holds only its first bytes.
type memory struct {
	size, writes atomic.Uint64
	isFull       atomic.Bool   // writes wait
	limit        *rate.Limiter // of the discards; may be nil

	mu        sync.Mutex
	b         []byte
	discarded []extent
}

func (m *memory) Size() uint64 { return m.size.Load() }

func (m *memory) Read(_ context.Context, p []byte, off uint64) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	clear(p)
	copy(p, m.b[min(off, uint64(len(m.b))):])
	return nil
}

func (m *memory) Write(ctx context.Context, p []byte, off uint64) error {
	for m.isFull.Load() {
		if err := wait.Sleep(ctx, 10*time.Millisecond); err != nil {
			return err
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	copy(m.b[min(off, uint64(len(m.b))):], p)
	m.writes.Add(1)
	return nil
}

func (m *memory) Zero(ctx context.Context, off, n uint64) error {
	return m.Write(ctx, make([]byte, n), off)
}

func (m *memory) Discard(ctx context.Context, off, n uint64) error {
	if m.limit != nil {
		if err := m.limit.Wait(ctx); err != nil {
			return err
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.discarded = append(m.discarded, extent{off, n})
	return nil
}

// world is a mapped volume with its gateway. Like a real one, the gateway ends a client's former connection first.
type world struct {
	t       testing.TB
	disk    *memory
	gateway string
	timing  timing

	isDown, isUnmapped, hasEnded, lacksAPI atomic.Bool

	admitting sync.Mutex
	client    *client // or nil

	mu       sync.Mutex
	mappings []Mapping
	changed  chan struct{}
	logged   bytes.Buffer
}

type client struct {
	nbd.Visitor
	left chan struct{}
}

func newWorld(t testing.TB) *world {
	w := &world{t: t, disk: &memory{b: make([]byte, diskSize)}, timing: usualTiming(), changed: make(chan struct{})}
	w.disk.size.Store(diskSize)
	w.timing.firstPause, w.timing.maxPause = 5*time.Millisecond, 20*time.Millisecond
	w.timing.sizePause = 5 * time.Millisecond
	w.timing.activationTime, w.timing.searchTime = time.Minute, time.Minute
	w.mappings = []Mapping{{
		Name: Name{uuid.New(), uuid.New()}, Host: hostNQN, Key: new(nvmewire.NewKey()),
		BlockSize: sector, Size: diskSize,
	}}
	ln := w.listen()
	w.gateway = ln.Addr().String()
	t.Cleanup(wait.Background(context.Background(), func(ctx context.Context) {
		code := func(error) (nbd.Code, bool) { return nbd.ErrIO, false }
		o := nbd.Options{Name: "v", Code: code, Logger: slog.New(slog.DiscardHandler)}
		_ = nbd.Serve(ctx, gatewayListener{ln, w}, w.disk, o)
	}))
	return w
}

func (w *world) listen() net.Listener {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	w.must(err)
	return ln
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// gatewayListener accepts connections that admit their own clients, as those of a published volume do.
type gatewayListener struct {
	net.Listener
	w *world
}

func (l gatewayListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return gatewayConn{conn, l.w}, err
}

type gatewayConn struct {
	net.Conn
	w *world
}

func (c gatewayConn) Transport() net.Conn { return c.Conn }

func (c gatewayConn) Enter(_ context.Context, v nbd.Visitor) (nbd.Disk, func(bool), error) {
	next := &client{v, make(chan struct{})}
	c.w.replace(next)
	return c.w.disk, func(bool) { close(next.left) }, nil
}

// replace ends the connection of the disk's client, and waits for its requests.
func (w *world) replace(next *client) {
	w.admitting.Lock()
	defer w.admitting.Unlock()
	if w.client != nil {
		w.client.Disconnect()
		<-w.client.left
	}
	w.client = next
}

func (*world) AreKnown() bool { return true }

func (w *world) AreCurrent() bool { return !w.lacksAPI.Load() }

func (w *world) OfHost(nqn string) ([]Mapping, <-chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(w.mappings), func(m Mapping) bool { return m.Host != nqn }), w.changed
}

func (w *world) edit(f func(*[]Mapping)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f(&w.mappings)
	close(w.changed)
	w.changed = make(chan struct{})
}

func (w *world) Dial(ctx context.Context, _ Name, _ string) (*nbdproxy.Upstream, string, error) {
	switch {
	case w.isUnmapped.Load():
		return nil, "", nbdproxy.ErrUnmapped
	case w.isDown.Load():
		return nil, "", errors.New("the gateway is down")
	}
	conn, err := net.Dial("tcp", w.gateway)
	if err != nil {
		return nil, "", err
	}
	u, err := nbdproxy.Greet(ctx, conn)
	return u, "v", err
}

func (w *world) HasEnded(context.Context, *Mapping) bool { return w.hasEnded.Load() }

// Write takes the agents' logs.
func (w *world) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.logged.Write(p)
}

func (w *world) awaitLog(text string) {
	w.t.Helper()
	await.Until(w.t, "the log says "+text, func() bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		return strings.Contains(w.logged.String(), text)
	})
}

// agent starts a target, and returns its address.
func (w *world) agent() string { return w.agentWith(nil) }

func (w *world) agentWith(counts *Counts) string {
	ln, t := w.listen(), New(Options{Mappings: w, Logger: slog.New(slog.NewTextHandler(w, nil)), Counts: counts})
	t.timing = w.timing
	w.t.Cleanup(wait.Background(context.Background(), func(ctx context.Context) { t.Serve(ctx, ln) }))
	return ln.Addr().String()
}

func (w *world) host() nvmehost.Options {
	all, _ := w.OfHost(hostNQN)
	return nvmehost.Options{Host: hostNQN, Subsystem: all[0].NQN(), Key: all[0].Key}
}

func (w *world) connect(address string, o nvmehost.Options) *nvmehost.Controller {
	w.t.Helper()
	c, err := nvmehost.Connect(address, o)
	w.must(err)
	w.t.Cleanup(c.Close)
	return c
}

func fill(b byte, n int) []byte { return bytes.Repeat([]byte{b}, n) }

func startWrite(c *nvmehost.Controller, first uint64, data []byte) *nvmehost.Call {
	return c.IO.Start(nvmehost.Blocks(nvmewire.OpWrite, first, len(data)/sector), data)
}

func (w *world) want(c *nvmehost.Controller, first uint64, want []byte) {
	w.t.Helper()
	got, err := c.IO.Do(nvmehost.Blocks(nvmewire.OpRead, first, len(want)/sector), make([]byte, len(want)))
	if err != nil || !bytes.Equal(got.Data, want) {
		w.t.Errorf("block %d: %v, %.8x; want %.8x", first, err, got.Data, want)
	}
}

func (w *world) wantStatus(what string, err error, want nvmewire.Status) {
	w.t.Helper()
	if !errors.Is(err, nvmehost.StatusError(want)) {
		w.t.Errorf("%s: %v, want the status %#x", what, err, want)
	}
}

func (w *world) awaitANA(c *nvmehost.Controller, want nvmewire.ANAState) {
	w.t.Helper()
	await.Until(w.t, "the path has its state", func() bool {
		got, err := c.ANA()
		w.must(err)
		return got == want
	})
}
