package serving

import (
	"context"
	"errors"
	"math"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/volumes/hostlist"
	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/volume/frontend/nbd"
)

// migration returns a world whose guest has written 1 on a, and has a second process on b.
func migration(t *testing.T) (w *world, a, b *host) {
	t.Helper()
	w = newWorld(t)
	a = w.start("a")
	a.connect(os.Getpid())
	a.writes(1)
	w.join("b")
	b = w.start("b")
	b.connect(os.Getpid())
	b.reads(1)
	w.has("ab", 1)
	return w, a, b
}

func (h *host) refusesNew(want string) {
	h.w.t.Helper()
	if _, err := h.Admit(h.w.t.Context(), nbd.Visitor{}); err == nil || !strings.Contains(err.Error(), want) {
		h.w.t.Fatalf("a new client on %s: %v, want %q", h.o.Host, err, want)
	}
}

func (h *host) refusesOld() {
	h.w.t.Helper()
	werr := h.tryWrite(99)
	if _, rerr := h.tryRead(h.ctx()); !errors.Is(werr, context.Canceled) || !errors.Is(rerr, context.Canceled) {
		h.w.t.Fatalf("on %s, a write: %v; a read: %v", h.o.Host, werr, rerr)
	}
}

// neverReads fails if a read is answered before the gateway's volume has learned that it was fenced.
func (h *host) neverReads(fenced *fakeVolume) {
	h.w.t.Helper()
	ctx, cancel := context.WithCancel(h.ctx())
	defer cancel()
	go func() {
		select {
		case <-fenced.done:
			cancel()
		case <-ctx.Done():
		}
	}()
	if got, err := h.tryRead(ctx); err == nil {
		h.w.t.Fatalf("%s reads %d from a gateway that was fenced", h.o.Host, got)
	}
}

// fence has another gateway write 7, while no gateway can learn of it from the control plane. It returns the volume that had the log.
func (w *world) fence() (old *fakeVolume) {
	w.do(func() { old, w.away, w.epoch, w.disk = w.writer, true, w.epoch+1, 7 })
	return old
}

func TestMigration(t *testing.T) {
	t.Parallel()
	w, a, b := migration(t)
	if !a.place.Open || !b.place.Joined || b.place.Host != "a" || b.Size() != 4096 {
		t.Errorf("a is %+v, b %+v with %d bytes", a.place, b.place, b.Size())
	}
	var source *fakeVolume
	w.until("the source keeps the next open short", func() bool { source = w.writer; return source.light })
	a.writes(2)
	b.reads(2)
	w.has("ab", 1)
	b.writes(3)
	w.has("b", 2)
	a.refusesOld()
	b.reads(3)
	w.until("the source has closed its volume", func() bool { return !source.light && hasEnded(source) })
	if a.stop(); source.stored {
		t.Error("the source has tried to store what the target has")
	}
}

func TestMigrationFails(t *testing.T) {
	t.Parallel()
	w, a, b := migration(t)
	w.release("b")
	b.refusesOld()
	b.until("b has stopped relaying", func() bool { return b.route.Load().host == "" })
	b.refusesNew("it is on host a")
	w.until("the source is as before", func() bool { return !w.writer.light })
	a.writes(2)
	w.has("a", 1)
}

// The guest has only read on the target when the source leaves.
func TestSourceLeaves(t *testing.T) {
	t.Parallel()
	w, a, b := migration(t)
	a.stop()
	w.release("a")
	w.until("the target opens the log", func() bool { return w.epoch == 2 })
	b.reads(1)
	b.writes(2)
	w.has("b", 2)
}

// The target can't know whether the guest still runs on a source that has no gateway.
func TestSourceComesBack(t *testing.T) {
	t.Parallel()
	w, a, b := migration(t)
	a.stop()
	b.reads(1)
	w.has("ab", 2)
	a = a.restart()
	a.writes(2)
	b.reads(2)
	w.has("ab", 3)
	a.stop()
	b.reads(2)
	b.writes(3) // it has the log, and opens it again to remove the source
	w.has("b", 5)
	a = a.restart()
	a.connect(os.Getpid())
	a.refusesOld()
}

// The source has taken the log back, unnoticed, before it leaves.
func TestSourceWritesAndLeaves(t *testing.T) {
	t.Parallel()
	w, a, b := migration(t)
	a.stop()
	b.reads(1)
	a = a.restart()
	a.writes(2)
	a.stop()
	w.release("a")
	for r := b.route.Load(); !r.first; r = b.route.Load() {
		<-r.ended.Done()
	}
	b.reads(2)
}

func TestFencedGatewaysAnswerNothing(t *testing.T) {
	t.Parallel()
	t.Run("for the other host", func(t *testing.T) {
		t.Parallel()
		w, _, b := migration(t)
		b.neverReads(w.fence())
	})
	t.Run("on the second host", func(t *testing.T) {
		t.Parallel()
		w, a, b := migration(t)
		a.stop()
		b.reads(1)
		b.neverReads(w.fence())
	})
	t.Run("to a new client", func(t *testing.T) {
		t.Parallel()
		w := newWorld(t)
		a := w.start("a")
		old := w.fence()
		ctx, cancel := context.WithCancel(a.ctx())
		go func() { <-old.done; cancel() }()
		if _, err := a.Admit(ctx, nbd.Visitor{}); err == nil {
			t.Error("it was admitted")
		}
	})
}

// The first write waits for the control plane, and reads go on meanwhile.
func TestFirstWriteWaits(t *testing.T) {
	t.Parallel()
	w, _, b := migration(t)
	w.do(func() { w.away = true })
	written := make(chan error)
	go func() { written <- b.tryWrite(2) }()
	b.reads(1)
	w.do(func() { w.away = false })
	if err := <-written; err != nil {
		t.Fatal(err)
	}
	w.has("b", 2)
}

// QEMU on the target does not start, so the guest stays where it is. One that runs there already may bring the volume with a write.
func TestBlockedWay(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.blocked = true
	a := w.start("a")
	w.join("b")
	self, _ := findProcess(os.Getpid())
	b := w.start("b", func(o *Options) { o.Memory.Clients = []Process{self} })
	w.until("the source names its address", func() bool { return w.peers[w.list.Entries[0].ID].Address != "" })
	b.probeTime = 200 * time.Millisecond
	for r := b.route.Load(); r.other == nil; r = b.route.Load() {
		<-r.ended.Done()
	}
	b.refusesNew("on host a does not answer at 127.0.0.1:")
	a.writes(1)
	w.has("ab", 1)
	b.connect(os.Getpid())
	b.writes(2)
	w.has("b", 2)
}

// Two hosts run a gateway, and no command has said where the volume is.
func TestVolumeStays(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a, b := w.start("a"), w.start("b")
	if b.place != (Place{Host: "a"}) {
		t.Errorf("b is %+v", b.place)
	}
	b.refusesNew("it is on host a")
	a.stop()
	b = b.restart() // it has no client
	a = a.restart()
	w.has("a", 2)

	a.connect(os.Getpid())(false)
	a.stop()
	b.refusesNew("it is on host a") // a's client waits for the next gateway
	a = a.restart()
	a.writes(1)
	a.connect(os.Getpid())(true)
	a.stop()
	b.connect(0)
	b.reads(1)
	w.has("b", 4)
}

// A guest that was left behind can't write, whoever has the volume later.
func TestLostHostComesBack(t *testing.T) {
	disk.Tool(t, "cat")
	t.Parallel()
	guest := exec.CommandContext(t.Context(), "cat")
	in, err := guest.StdinPipe()
	if err := errors.Join(err, guest.Start()); err != nil {
		t.Fatal(err)
	}
	w := newWorld(t)
	a, b := w.start("a"), w.start("b")
	leave := a.connect(guest.Process.Pid)
	w.takeOver("b")
	b.connect(0)(true)
	b.writes(1)
	a.refusesOld()
	b.stop()
	w.release("b")
	leave(false)
	a = a.restart()
	a.connect(guest.Process.Pid)(false)
	a.refusesOld()
	a.connect(os.Getpid()) // a new guest, beside the old one
	a.reads(1)
	w.has("a", 3)
	w.do(func() { w.generation, w.list = 1, hostlist.List{} })
	a.connect(guest.Process.Pid)
	a.refusesOld()
	if err := errors.Join(in.Close(), guest.Wait()); err != nil {
		t.Fatal(err)
	}
	if a.clients.knows(guest.Process.Pid) {
		t.Error("a process that has ended is remembered")
	}
}

// A kernel's disk outlasts its client's process, so a departure counts also without clients. A restart of the gateway is none.
func TestDeparturesAreCounted(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a, b := w.start("a"), w.start("b")
	a.connect(0)(true)
	a = a.restart()
	a.connect(0)(true)
	before := a.clients.recall().Departures
	w.takeOver("b")
	b.connect(0)(true)
	b.stop()
	w.takeOver("a")
	a = a.restart()
	a.connect(0)(true)
	if after := a.clients.recall().Departures; before != 0 || after == 0 {
		t.Errorf("%d departures before the volume has left, and %d after it", before, after)
	}
}

// The host is cut off while the volume leaves and comes back.
func TestLeftBehindUnseen(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.start("a")
	a.connect(os.Getpid())(false)
	a.stop()
	w.takeOver("b")
	w.start("b").stop()
	w.takeOver("a")
	a = a.restart()
	a.connect(os.Getpid())
	a.refusesOld()
}

// From a container, no client's process is seen.
func TestUnknownClientIsLeftBehind(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.start("a")
	a.connect(0)(false)
	w.takeOver("b")
	w.start("b").stop()
	w.release("b")
	a = a.restart()
	a.refusesNew("under a client here, which may still run")
	w.takeOver("a")
	a.connect(0)
	a.writes(1)
}

// slowEnter holds requests to enter the list back, once it is armed.
type slowEnter struct {
	Control
	armed     atomic.Bool
	meanwhile func()
}

func (c *slowEnter) Enter(ctx context.Context, wanted bool, replaces string) error {
	if c.armed.Swap(false) {
		c.meanwhile()
	}
	return c.Control.Enter(ctx, wanted, replaces)
}

// The gateway first sees that the volume has left when its host is listed again.
func TestEnterIsDelayedAcrossAStay(t *testing.T) {
	t.Parallel()
	w, sent, arrives := newWorld(t), make(chan struct{}), make(chan struct{})
	slow := &slowEnter{Control: control{w, "a"}, meanwhile: func() { close(sent); <-arrives }}
	a := w.start("a", func(o *Options) { o.Control = slow })
	a.connect(0)(false)
	slow.armed.Store(true)
	w.takeOver("b")
	<-sent
	b := w.start("b")
	b.writes(2)
	b.stop()
	w.release("b")
	close(arrives)
	w.until("a has opened the log", func() bool { return w.epoch == 3 })
	a.refusesNew("under a client here, which may still run")
}

// A command has opened the log while the gateway could reach neither the API nor the replicas.
func TestGatewayReopensAfterACommand(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.start("a")
	a.connect(os.Getpid())
	w.do(func() { w.writer, w.epoch = nil, w.epoch+1 })
	a.writes(1)
	w.has("a", 3)
}

func TestTargetThatCannotOpen(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.start("a")
	w.join("b")
	b := w.start("b", func(o *Options) { o.Check = func(context.Context) error { return errors.New("no store") } })
	b.refusesNew("can't be migrated to host b: no store")
}

// The source does nothing for a target that has no gateway.
func TestTargetIsGone(t *testing.T) {
	t.Parallel()
	w, _, b := migration(t)
	b.stop()
	w.do(func() { delete(w.peers, w.list.Entries[1].ID) })
	w.until("the source is as before", func() bool { return !w.writer.light })
}

func TestRelease(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.start("a")
	leave := a.connect(0)
	w.release("a")
	w.until("it keeps the volume for its client", func() bool { return w.hosts() == "a" })
	a.writes(1)
	leave(true)
	var open *fakeVolume
	w.do(func() { open = w.writer })
	w.release("a")
	w.until("it lets go", func() bool { return open.stored })
	w.has("", 1)
}

// etcd is restored during a migration.
func TestRestore(t *testing.T) {
	t.Parallel()
	w, a, b := migration(t)
	a.stop()
	w.do(func() { w.generation, w.list = 1, hostlist.List{} })
	b = b.restart()
	w.has("", 1) // the guest may still run on a
	a = a.restart()
	w.until("b joins again", func() bool { return w.hosts() == "ab" })
	a.writes(2)
	b.reads(2)
	b.writes(3)
	w.has("b", 3)
}

// A gateway ends if one on its own host takes its place.
func TestTakeover(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	first := w.start("a")
	first.writes(1)
	old := w.writer
	w.start("a", func(o *Options) { o.Takeover = true }).reads(1)
	_ = old.Confirm(t.Context()) // it learns of it
	if err := <-first.ended; !errors.Is(err, ErrFenced) {
		t.Error(err)
	}
}

// A container has another host name at each start.
func TestOtherNameOnTheSameSocket(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.start("a")
	a.connect(os.Getpid())(false)
	b := a.restartAs("b")
	b.connect(os.Getpid())
	b.writes(1)
	w.has("b", 2)
}

func TestReconnectSparesTheKernel(t *testing.T) {
	t.Parallel()
	a, ended := newWorld(t).start("a"), ""
	for name, v := range map[string]nbd.Visitor{"kernel": {}, "qemu": {Reconnects: true}, "backup": {Reconnects: true, Snapshot: true}} {
		v.Disconnect = func() { ended += name }
		if _, err := a.Admit(a.ctx(), v); err != nil {
			t.Fatal(err)
		}
	}
	if a.Reconnect(); ended != "qemu" {
		t.Errorf("disconnected: %q", ended)
	}
}

// The clients of a host that was released for a rollback never see the new disk. A kernel's disk, which may have no process, learns of it, too.
func TestRewriteLeavesClientsBehind(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.start("a")
	leave := a.connect(os.Getpid())
	a.writes(1)
	a.stop()
	leave(false)
	w.release("a")
	w.do(func() { w.rewritten, w.disk = true, 7 })
	a = a.restart()
	a.connect(os.Getpid())
	a.refusesOld()
	a.connect(os.Getppid())
	a.reads(7)
	if m := a.clients.recall(); m.Departures != 1 {
		t.Errorf("the memory is %+v", m)
	}
}

// A gateway that ends under clients says so on a pinned host, too, and for a connection of the kernel, whose process has ended.
func TestWaitingClientsAreKnown(t *testing.T) {
	t.Parallel()
	const ended = math.MaxInt32
	for _, c := range []struct {
		pid            int
		byClient, want bool
	}{{os.Getpid(), false, true}, {ended, false, true}, {os.Getpid(), true, false}, {ended, true, false}} {
		w := newWorld(t)
		w.takeOver("a")
		a := w.start("a")
		a.connect(c.pid)(c.byClient)
		a.stop()
		if w.list.Entries[0].Kept != c.want {
			t.Errorf("%+v: the list is %+v", c, w.list)
		}
	}
}

// A gateway is killed before it has seen that a program has hung up. That program runs on, and may use the disk after a command has changed it.
func TestToolDoesNotWaitAfterACrash(t *testing.T) {
	disk.Tool(t, "sleep")
	t.Parallel()
	tool := exec.CommandContext(t.Context(), "sleep", "600")
	if err := tool.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = tool.Wait() }) // it is killed
	w := newWorld(t)
	a := w.start("a")
	a.connect(tool.Process.Pid)(false)
	if !a.clients.recall().HasClients() {
		t.Error("a client whose connection the gateway has ended does not wait")
	}
	a.connect(tool.Process.Pid)
	a.writes(1)
	if a.clients.recall().HasClients() {
		t.Error("after a crash, the program would keep commands out for as long as it runs")
	}
	a.stop()
	w.do(func() { w.rewritten, w.disk = true, 7 })
	a = a.restart()
	a.connect(tool.Process.Pid)
	a.reads(7)
}
