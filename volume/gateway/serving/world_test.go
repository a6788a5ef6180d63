package serving

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/gravenio/graven/internal/volumes/hostlist"
	"github.com/gravenio/graven/rdmaio/tcp"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/volume/frontend/nbd"
	"github.com/gravenio/graven/volume/internal/fastread"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var errAway = errors.New("the control plane is away")

// world is a control plane with the true rules, and a log that holds one byte. A gateway learns that it was fenced only when it asks the log.
type world struct {
	t *testing.T

	mu         sync.Mutex
	changed    chan struct{}
	version    int
	generation uint64
	list       hostlist.List
	tenure     hostlist.Tenure
	peers      map[string]Peer // by entry
	writer     *fakeVolume     // that has the lease
	epoch      int
	disk       byte
	away       bool
	rewritten  bool
	blocked    bool // nobody listens where gateways say
}

func newWorld(t *testing.T) *world {
	return &world{t: t, changed: make(chan struct{}), peers: map[string]Peer{}}
}

// do changes the world.
func (w *world) do(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
	w.version++
	close(w.changed)
	w.changed = make(chan struct{})
}

// until waits for a state of the world.
func (w *world) until(what string, ok func() bool) {
	w.t.Helper()
	for deadline := time.After(time.Minute); ; {
		w.mu.Lock()
		done, changed := ok(), w.changed
		w.mu.Unlock()
		if done {
			return
		}
		select {
		case <-changed:
		case <-deadline:
			w.t.Fatalf("waited in vain: %s", what)
		}
	}
}

func (w *world) hosts() (text string) {
	for _, e := range w.list.Entries {
		text += e.Host
	}
	return text
}

func (w *world) has(hosts string, epoch int) {
	w.t.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.hosts() != hosts || w.epoch != epoch {
		w.t.Fatalf("the hosts are %q in epoch %d, want %q in %d", w.hosts(), w.epoch, hosts, epoch)
	}
}

func (w *world) now() hostlist.Now {
	if w.writer == nil {
		return hostlist.Now{Second: true}
	}
	return hostlist.Now{Writer: w.writer.host, Gateway: true, Second: true}
}

func (w *world) entry(host string, pinned bool) hostlist.Entry {
	id := fmt.Sprint(host, w.version)
	return hostlist.Entry{ID: id, Host: host, Pinned: pinned, Tenure: hostlist.Tenure{Holder: id}}
}

// request changes the list, as a server does.
func (w *world) request(f func() (hostlist.List, error)) error {
	w.mu.Lock()
	next, err := f()
	switch {
	case w.away:
		err = errAway
	case errors.Is(err, hostlist.ErrOtherHost):
		err = fmt.Errorf("%w: %w", ErrElsewhere, err)
	case err == nil:
		w.list = next
	}
	w.mu.Unlock()
	if err == nil {
		w.do(func() {})
	}
	return err
}

func (w *world) join(host string) {
	w.t.Helper()
	if err := (control{w, host}).Join(w.t.Context()); err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) takeOver(host string) { w.do(func() { w.list = w.list.TakeOver(w.entry(host, true)) }) }

func (w *world) release(host string) {
	w.do(func() { w.list = w.list.Release(w.list.Entries[w.list.Index(host)].ID) })
}

// control is the control plane for a host.
type control struct {
	*world
	host string
}

func (c control) Hosts(ctx context.Context, known string) (*State, error) {
	for {
		c.mu.Lock()
		s := &State{Version: fmt.Sprint(c.version), Generation: c.generation, List: c.list, Peers: map[string]Peer{}, Writer: c.now().Writer, Size: 4096, Rewritten: c.rewritten, Tenure: c.tenure}
		for _, e := range c.list.Entries {
			s.Peers[e.Host] = c.peers[e.ID]
		}
		away, changed := c.away, c.changed
		c.mu.Unlock()
		switch {
		case away:
			return nil, errAway
		case s.Version != known:
			return s, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func (c control) Enter(_ context.Context, wanted bool, replaces string) error {
	return c.request(func() (hostlist.List, error) { return c.list.Enter(c.entry(c.host, false), c.now(), wanted, replaces) })
}

func (c control) Join(context.Context) error {
	return c.request(func() (hostlist.List, error) { return c.list.Join(c.entry(c.host, true), c.now()) })
}

func (c control) TakeOver(context.Context) error {
	return c.request(func() (hostlist.List, error) { return c.list.TakeOver(c.entry(c.host, false)), nil })
}

func (c control) Keep(_ context.Context, entry string) error {
	return c.request(func() (hostlist.List, error) { return c.list.Keep(entry), nil })
}

func (c control) Announce(_ context.Context, entry string, p Peer) error {
	c.do(func() { c.peers[entry] = p })
	return nil
}

func (c control) open(_ context.Context, o Opening) (Volume, error) {
	v := &fakeVolume{w: c.world, host: c.host, done: make(chan struct{})}
	err := c.request(func() (hostlist.List, error) {
		next, fences, err := c.list.Open(o.Entry, o.Writes, c.now())
		if o.Entry == "" {
			next, err = c.list, nil
		}
		if err == nil && c.writer != nil && !fences && !o.Takeover {
			err = errors.New("in use")
		}
		if err == nil && !c.tenure.Admits(o.Holder, o.TenureEpoch) {
			err = hostlist.ErrOtherHost
		}
		if err == nil && !c.away {
			c.epoch++
			c.tenure = hostlist.Tenure{Holder: o.Holder, Epoch: uint64(c.epoch)}
			next = next.Begin(o.Entry, c.tenure, c.rewritten)
			c.rewritten = false
			c.writer, v.epoch, v.memory = v, c.epoch, c.disk
		}
		return next, err
	})
	if err != nil {
		return nil, err
	}
	return v, nil
}

// fakeVolume is guarded by its world's lock.
type fakeVolume struct {
	Volume // what no test calls

	w             *world
	host          string
	epoch         int
	memory        byte
	light, stored bool
	done          chan struct{}
}

// ask asks the log, and calls f unless the volume was fenced.
func (v *fakeVolume) ask(f func()) error {
	v.w.mu.Lock()
	defer v.w.mu.Unlock()
	if v.epoch != v.w.epoch && !hasEnded(v) {
		close(v.done)
	}
	if hasEnded(v) {
		return ErrFenced
	}
	f()
	return nil
}

func (v *fakeVolume) Confirm(context.Context) error { return v.ask(func() {}) }

func (v *fakeVolume) Write(_ context.Context, p []byte, _ uint64) error {
	return v.ask(func() { v.memory, v.w.disk = p[0], p[0] })
}

func (v *fakeVolume) Read(_ context.Context, p []byte, _ uint64) error {
	v.w.mu.Lock()
	defer v.w.mu.Unlock()
	if p[0] = v.memory; hasEnded(v) {
		return ErrFenced
	}
	return nil
}

func (v *fakeVolume) ReadNow(ctx context.Context, p []byte, off uint64) bool {
	return v.Read(ctx, p, off) == nil
}

func (v *fakeVolume) Start(ctx context.Context, p []byte, off uint64) nbd.Ticket {
	return ticket{v.Write(ctx, p, off)}
}

type ticket struct{ err error }

func (ticket) Ended() bool   { return true }
func (t ticket) Wait() error { return t.err }

func (v *fakeVolume) Lighten(ctx context.Context) {
	v.w.do(func() { v.light = true })
	<-ctx.Done()
	v.w.do(func() { v.light = false })
}

func (v *fakeVolume) Listen() (net.Listener, error) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	v.w.mu.Lock()
	defer v.w.mu.Unlock()
	if err == nil && v.w.blocked {
		return rude{ln}, nil
	}
	return ln, err
}

// rude ends each connection.
type rude struct{ net.Listener }

func (l rude) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err == nil {
		_ = c.Close()
	}
	return c, err
}

func (*fakeVolume) Size() uint64            { return 4096 }
func (*fakeVolume) Final(error) bool        { return false }
func (*fakeVolume) Err() error              { return ErrFenced }
func (v *fakeVolume) Done() <-chan struct{} { return v.done }

func (v *fakeVolume) Close(store bool) error {
	v.w.do(func() {
		if v.stored = store; !hasEnded(v) {
			close(v.done)
		}
		if v.w.writer == v {
			v.w.writer = nil
		}
	})
	return nil
}

// host is a gateway that runs.
type host struct {
	*Gateway
	w      *world
	place  Place
	ended  chan error // of Run
	stop   func()
	client context.Context //nolint:containedctx // of the newest client's requests
}

func (w *world) start(name string, edit ...func(*Options)) *host {
	w.t.Helper()
	key, err := tcp.NewKey()
	if err != nil {
		w.t.Fatal(err)
	}
	c, h := control{w, name}, &host{w: w, ended: make(chan error, 1)}
	open := func(ctx context.Context, o Opening) (Volume, error) {
		v, err := c.open(ctx, o)
		if err == nil {
			h.Granted(uint64(v.(*fakeVolume).epoch))
		}
		return v, err
	}
	o := Options{
		Name: "v1", Host: name, Control: c, Open: open, Check: func(context.Context) error { return nil },
		Key: key.Certificate(), Digest: key.Digest(), Remember: func(Memory) {}, Logger: slog.New(slog.DiscardHandler),
	}
	for _, f := range edit {
		f(&o)
	}
	h.Gateway = New(o)
	if h.place, err = h.Begin(w.t.Context()); err != nil {
		w.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { h.ended <- h.Run(ctx) })
	h.stop = sync.OnceFunc(func() {
		cancel()
		running.Wait()
		_ = h.Close(context.Background(), true) // a fake volume has no errors
	})
	w.t.Cleanup(h.stop)
	return h
}

// until waits for a state of the gateway, of which the world gets no notice.
func (h *host) until(what string, ok func() bool) {
	h.w.t.Helper()
	await.Until(h.w.t, what, ok)
}

// restart starts the next gateway on the socket.
func (h *host) restart() *host {
	h.w.t.Helper()
	return h.restartAs(h.o.Host)
}

func (h *host) restartAs(name string) *host {
	h.w.t.Helper()
	h.stop()
	return h.w.start(name, func(o *Options) { o.Memory = h.clients.recall() })
}

func (h *host) ctx() context.Context {
	ctx, cancel := context.WithTimeout(cmp.Or(h.client, h.w.t.Context()), time.Minute)
	h.w.t.Cleanup(cancel)
	return ctx
}

// connect returns what ends the connection.
func (h *host) connect(pid int) func(byClient bool) {
	h.w.t.Helper()
	var refuse context.CancelFunc
	h.client, refuse = context.WithCancel(h.w.t.Context())
	leave, err := h.Admit(h.ctx(), nbd.Visitor{PID: pid, Refuse: refuse})
	if err != nil {
		h.w.t.Fatalf("connect on %s: %v", h.o.Host, err)
	}
	return leave
}

// tryRead and tryWrite take the quick way first, as the NBD server does.
func (h *host) tryRead(ctx context.Context) (byte, error) {
	p := make([]byte, 512)
	if ctx.Err() != nil {
		return 0, ctx.Err()
	}
	if h.ReadNow(ctx, p, 0) {
		return p[0], nil
	}
	if fastread.TryOne(ctx, h, p, 0, fastread.Means{Trip: true}) == fastread.Done {
		return p[0], nil
	}
	err := h.Read(ctx, p, 0)
	return p[0], err
}

func (h *host) tryWrite(b byte) error {
	if err := h.ctx().Err(); err != nil {
		return err
	}
	if t := h.Start(h.ctx(), []byte{b}, 0); t != nil && t.Wait() == nil {
		return nil
	}
	return h.Write(h.ctx(), []byte{b}, 0)
}

func (h *host) reads(want byte) {
	h.w.t.Helper()
	if got, err := h.tryRead(h.ctx()); got != want || err != nil {
		h.w.t.Fatalf("%s reads %d, %v; want %d", h.o.Host, got, err, want)
	}
}

func (h *host) writes(b byte) {
	h.w.t.Helper()
	if err := h.tryWrite(b); err != nil {
		h.w.t.Fatalf("write on %s: %v", h.o.Host, err)
	}
}
