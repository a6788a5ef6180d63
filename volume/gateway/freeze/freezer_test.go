package freeze

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/disk"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// host has a freezer whose hook is testdata/hook.
type host struct {
	*testing.T
	dir string
}

func newHost(t *testing.T) *host {
	t.Parallel()
	disk.Tool(t, "sh")
	dir, err := os.MkdirTemp("", "freeze") // short enough for a socket
	h := &host{t, dir}
	h.must(err)
	t.Cleanup(func() { h.must(os.RemoveAll(dir)) })
	h.link("testdata/hook", "hooks/test")
	return h
}

func (h *host) must(err error) {
	if h.Helper(); err != nil {
		h.Fatal(err)
	}
}

func (h *host) fails(err error, text string) {
	if h.Helper(); err == nil || !strings.Contains(err.Error(), text) {
		h.Fatalf("got %v, want an error with %q", err, text)
	}
}

func (h *host) path(name string) string { return filepath.Join(h.dir, name) }

func (h *host) link(file, name string) {
	file, err := filepath.Abs(file)
	h.must(err)
	h.must(os.MkdirAll(filepath.Dir(h.path(name)), 0o700))
	h.must(os.Symlink(file, h.path(name)))
}

func (h *host) put(name, text string) { h.must(os.WriteFile(h.path(name), []byte(text), 0o600)) }

// start starts a freezer, whose limits are long unless f has others.
func (h *host) start(f *Freezer) (stop func()) {
	f.Hooks, f.State, f.Logger = h.path("hooks"), h.path("state"), slog.New(slog.DiscardHandler)
	if f.maxFrozen == 0 {
		f.maxFrozen = time.Hour
	}
	ln, err := net.Listen("unix", h.path("socket"))
	h.must(err)
	stop = wait.Background(h.Context(), func(ctx context.Context) {
		if err := f.Serve(ctx, ln); err != nil {
			h.Error(err)
		}
	})
	h.Cleanup(stop)
	return stop
}

func (h *host) guest(volume string) *Guest {
	g := &Guest{Socket: h.path("socket"), Volume: volume}
	h.Cleanup(g.Close)
	return g
}

func (h *host) thaw(g *Guest) {
	h.Helper()
	h.must(g.Thaw(h.Context()))
}

func (h *host) calls() string {
	text, _ := os.ReadFile(h.path("calls"))
	return strings.ReplaceAll(strings.TrimSpace(string(text)), "\n", ", ")
}

func (h *host) called(want string) {
	if h.Helper(); h.calls() != want {
		h.Fatalf("the hook was called for %q, want %q", h.calls(), want)
	}
}

// awaitThawed waits until the freezer has no note.
func (h *host) awaitThawed() {
	await.Until(h, h.calls, func() bool {
		notes, _ := os.ReadDir(h.path("state"))
		return len(notes) == 0
	})
}

func ended() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}

// Each volume may belong to another job, and a job may have lost an answer.
func TestEachThawLearnsOfALapse(t *testing.T) {
	h, ctx := newHost(t), t.Context()
	h.put("thaw-says", "lapsed")
	h.put("thaw-fails-once", "") // Windows has several errors, after which it is thawed
	h.start(&Freezer{})
	system, data := h.guest("vm1-system"), h.guest("vm1-data")
	h.must(system.Freeze(ctx, "s"))
	h.must(data.Freeze(ctx, "other"))
	h.fails(system.Thaw(ended()), "has not answered yet")
	for _, g := range []*Guest{data, system, system} {
		h.fails(g.Thaw(ctx), textLapsed)
	}
}

func TestVolumesOfAGuestShareOneFreeze(t *testing.T) {
	h, ctx := newHost(t), t.Context()
	h.start(&Freezer{})
	system, data := h.guest("vm1-system"), h.guest("vm1-data")
	for _, g := range []*Guest{system, data, data} {
		h.must(g.Freeze(ctx, "s"))
	}
	h.fails(system.Thaw(ended()), "has not answered yet")
	h.must(data.Check(ctx))
	h.called("freeze vm1")
	h.thaw(data)
	h.thaw(system)
	h.called("freeze vm1, thaw vm1")
	h.fails(data.Check(ctx), "no longer frozen")

	h.fails(h.guest("other").Freeze(ctx, "s"), "no hook in")
	h.fails(h.guest("--help").Freeze(ctx, "s"), "not the name of a volume")
}

func TestGuestIsThawedWhenItsGatewayDies(t *testing.T) {
	h := newHost(t)
	h.start(&Freezer{})
	g := h.guest("vm1")
	h.must(g.Freeze(t.Context(), "s"))
	g.Close()
	h.awaitThawed()
	h.called("freeze vm1, thaw vm1")
}

// The next gateway has heard that the guest is not frozen, so it would not report a thaw that fails.
func TestNoFreezeBeginsAfterItsGatewayHasLeft(t *testing.T) {
	h := newHost(t)
	h.put("guest-takes", "0.5")
	h.start(&Freezer{})
	killed := h.guest("vm1")
	h.must(killed.connect(t.Context()))
	h.fails(killed.ask(ended(), sayFreeze+killed.Volume), "not answered yet")
	killed.Close()
	h.must(Watch(t.Context(), killed.Socket, killed.Volume, nil, func(err error) { t.Error(err) }))

	for range 2 { // the second search begins after the killed gateway's has ended
		other := h.guest("vm2")
		h.must(other.Freeze(t.Context(), "s"))
		h.thaw(other)
	}
	h.called("freeze vm2, thaw vm2, freeze vm2, thaw vm2")
}

func TestGuestIsThawedWhenItsGatewayHangs(t *testing.T) {
	h := newHost(t)
	h.start(&Freezer{maxFrozen: time.Millisecond})
	g := h.guest("vm1")
	h.must(g.Freeze(t.Context(), "s"))
	h.awaitThawed()
	h.called("freeze vm1, thaw vm1")
	h.fails(g.Check(t.Context()), "was thawed before the snapshot")
}

func TestHangingHookIsKilledAndItsGuestThawed(t *testing.T) {
	h := newHost(t)
	h.put("freeze-hangs", "")
	h.start(&Freezer{hookTime: 2 * time.Second})
	g := h.guest("vm1")
	impatient, cancel := context.WithCancel(t.Context())
	defer wait.Background(t.Context(), func(ctx context.Context) {
		for h.calls() == "" && wait.Sleep(ctx, time.Millisecond) == nil {
			continue
		}
		cancel()
	})()
	h.fails(g.Freeze(impatient, "s"), "has not answered yet")
	h.fails(g.Freeze(t.Context(), "s"), "has not ended within")
	h.awaitThawed()
	h.called("freeze vm1, thaw vm1")
}

func TestFailedFreezeIsThawedUnlessTheHookHasChangedNothing(t *testing.T) {
	h := newHost(t)
	h.start(&Freezer{})
	for guest, status := range map[string]string{"vm1": "75", "vm2": "1"} {
		h.put("freeze-fails", status)
		h.fails(h.guest(guest).Freeze(t.Context(), "s"), "no agent")
		h.awaitThawed()
	}
	if calls := h.calls(); strings.Contains(calls, "thaw vm1") || !strings.Contains(calls, "thaw vm2") {
		t.Errorf("the hook was called for %s", calls)
	}
}

func TestThawIsRepeatedAlsoByTheNextFreezer(t *testing.T) {
	h, ctx := newHost(t), t.Context()
	h.put("thaw-fails", "1")
	stop, g := h.start(&Freezer{}), h.guest("vm1")
	h.must(g.Freeze(ctx, "s"))
	h.fails(g.Thaw(ctx), "no agent")
	await.Until(t, h.calls, func() bool { return strings.Count(h.calls(), "thaw") > 1 })
	h.fails(g.Freeze(ctx, "next"), "has not succeeded yet")
	h.thaw(g)
	stop()

	h.start(&Freezer{})
	h.must(Watch(ctx, g.Socket, "vm2", nil, func(err error) { t.Errorf("another guest has the error %v", err) }))
	h.must(Watch(ctx, g.Socket, "vm1", nil, func(err error) {
		h.fails(err, "no agent")
		h.must(os.Remove(h.path("thaw-fails")))
	}))
	if notes, _ := os.ReadDir(h.path("state")); len(notes) > 0 {
		t.Errorf("the watch has ended before the thaw, with the notes %v", notes)
	}
}

// A hook may leave a child with its descriptors, such as the master of an SSH connection.
func TestFreezesOutliveTheChildOfAFormerHook(t *testing.T) {
	h := newHost(t)
	f, s := &Freezer{State: t.TempDir()}, subject{h.path("hooks/test"), "vm1"}
	lock, err := os.Create(f.lockOf(s))
	h.must(err)
	defer lock.Close()
	h.must(syscall.Flock(int(lock.Fd()), syscall.LOCK_EX))
	if f.wantNoOrphan(s) == nil {
		t.Error("a hook that has just begun counts as ended")
	}
	h.must(os.Chtimes(lock.Name(), time.Time{}, time.Now().Add(-2*time.Hour)))
	h.must(f.wantNoOrphan(s))

	h.must(os.Symlink(f.lockOf(s), f.lockOf(s)))
	if f.wantNoOrphan(s) == nil {
		t.Error("a lock that can't be read counts as free")
	}
}

// The first freezer stands for one that was killed, and whose hook goes on.
func TestNextFreezerThawsAfterTheHookOfTheFormerOne(t *testing.T) {
	h := newHost(t)
	h.put("freeze-takes", "2")
	h.put("freeze-ends", "")
	killed, z := &Freezer{State: h.path("state")}, newFreeze(subject{h.path("hooks/test"), "vm1"})
	h.must(os.Mkdir(killed.State, 0o700))
	h.must(os.WriteFile(killed.noteOf(z.subject), fmt.Appendf(nil, `{"hook": %q, "guest": "vm1"}`, z.Hook), 0o600))
	defer wait.Background(t.Context(), func(context.Context) { _, _ = killed.runFreeze(t.Context(), z.subject) })()
	await.Until(h, "the hook runs", func() bool { return h.calls() != "" })

	h.start(&Freezer{})
	h.awaitThawed()
	if _, after, _ := strings.Cut(h.calls(), "ended"); !strings.Contains(after, "thaw vm1") {
		t.Errorf("the hook was called for %q, want a thaw after the freeze's end", h.calls())
	}
}
