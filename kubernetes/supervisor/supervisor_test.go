package supervisor

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/gravenio/graven/cluster/systemctl"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/test/await"
)

// TestMain is also the program of the tests' units. It says what it does, and ends at SIGUSR1 as if it had crashed.
func TestMain(m *testing.M) {
	if os.Getenv("NOTIFY_SOCKET") == "" || os.Getenv("UNDER_TEST") == "" {
		os.Exit(m.Run())
	}
	if slices.Contains(os.Args, "broken") {
		fmt.Println("error: no such volume\nhint: create it")
		os.Exit(1)
	}
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGUSR1)
	fmt.Println("ready", os.Getpid(), strings.Join(os.Args[1:], " "), os.Getenv("GRAVEN_API"))
	_, _ = daemon.SdNotify(false, daemon.SdNotifyReady) // a test waits in vain
	fmt.Println("ends by", <-signals)
}

// host has the package's units, with the test as their program.
type host struct {
	*testing.T
	root, dir string

	mu  sync.Mutex
	out bytes.Buffer
}

func newHost(t *testing.T) *host {
	t.Parallel()
	dir, err := os.MkdirTemp("", "s") // the name of a test can be too long for a socket
	h := &host{T: t, root: t.TempDir(), dir: dir}
	h.ok(err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	self, err := os.Executable()
	h.ok(err)
	h.ok(os.MkdirAll(h.root+"/usr/bin", 0o755))
	h.ok(os.Symlink(self, h.root+"/usr/bin/graven"))
	units, _ := filepath.Glob("../../deploy/systemd/*.service")
	for _, file := range units {
		text, err := os.ReadFile(file)
		h.ok(err)
		h.write(unitDir+"/"+filepath.Base(file), strings.ReplaceAll(string(text), "\nUser=", "\n#"))
	}
	return h
}

func (h *host) ok(err error) {
	h.Helper()
	if err != nil {
		h.Fatal(err)
	}
}

func (h *host) write(name, text string) {
	h.ok(os.MkdirAll(filepath.Dir(h.root+name), 0o755))
	h.ok(os.WriteFile(h.root+name, []byte(text), 0o644))
}

func (h *host) Write(line []byte) (int, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.out.Write(line)
}

// said returns the lines that have a text.
func (h *host) said(text string) (lines []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for line := range strings.Lines(h.out.String()) {
		if strings.Contains(line, text) {
			lines = append(lines, strings.TrimSpace(line))
		}
	}
	return lines
}

// await waits until exactly these units have said a text, in this order.
func (h *host) await(text string, units ...string) {
	h.Helper()
	await.Until(h, func() string { return fmt.Sprint(units, " saying ", text, " in ", h.said("")) }, func() bool {
		return slices.EqualFunc(h.said(text), units, func(line, unit string) bool {
			return strings.HasPrefix(line, "graven-"+unit+": ")
		})
	})
}

// begin starts a supervisor. ready is closed when it takes requests.
func (h *host) begin() (stop func(), ready chan struct{}) {
	ready = make(chan struct{})
	stop = sync.OnceFunc(wait.Background(h.Context(), func(ctx context.Context) {
		o := Options{Root: h.root, Dir: h.dir, Output: h, Logger: slog.New(slog.NewTextHandler(h, nil))}
		o.Environ = func() []string { return []string{"UNDER_TEST=1", "GRAVEN_API=of-the-pod"} }
		if err := Run(ctx, o, func() { close(ready) }); err != nil {
			h.Error(err)
		}
	}))
	h.Cleanup(stop)
	return stop, ready
}

func (h *host) run() (stop func()) {
	stop, ready := h.begin()
	<-ready
	return stop
}

func (h *host) systemctl(verb, unit string, flags ...string) error {
	return systemctl.Request{Verb: verb, Unit: "graven-" + unit + ".service", Flags: flags}.Send(h.Context(), h.dir)
}

func TestDisksOutlastTheirPod(t *testing.T) {
	h := newHost(t)
	stop := h.run()
	h.ok(h.systemctl("start", "disk@v1"))
	h.ok(h.systemctl("start", "volume@gone"))
	h.ok(h.systemctl("stop", "volume@gone"))
	h.await("ends by terminated", "volume@gone")
	h.await("volume serve v1 --socket /run/graven-v1/v1.sock of-the-pod", "volume@v1")

	_, next := h.begin()
	await.Until(h, "the next pod", func() bool { return len(h.said("former pod")) > 0 })
	h.await("volume serve v1", "volume@v1")
	stop()
	<-next
	h.await("ends by", "volume@gone", "disk@v1", "volume@v1") // the keeper needs its gateway at a shutdown
	h.ok(h.systemctl("start", "disk@v1"))
	h.await("volume serve", "volume@v1", "volume@gone", "volume@v1")
	if h.systemctl("is-active", "volume@gone") == nil || h.systemctl("is-active", "volume@v1") != nil {
		t.Errorf("the wrong gateways are active: %q", h.said(""))
	}
}

func TestOnlyEnabledUnitsOutlastTheHost(t *testing.T) {
	h := newHost(t)
	h.write("/var/lib/graven-manager/host.json", "")
	stop := h.run()
	for _, unit := range []string{"etcd", "manager", "agent"} {
		h.ok(h.systemctl("enable", unit))
	}
	h.ok(h.systemctl("disable", "agent", "--now"))
	h.ok(h.systemctl("start", "volume@v1"))
	stop()

	h.ok(os.RemoveAll(h.dir))
	h.run()
	h.ok(h.systemctl("start", "etcd"))
	h.await(": ready", "volume@v1", "manager", "etcd") // the manager must first find out whether etcd may start
	if h.systemctl("is-enabled", "agent") == nil || h.systemctl("is-active", "volume@v1") == nil {
		t.Errorf("the wrong units are started: %q", h.said(""))
	}
}

func TestServicesAreStartedAgain(t *testing.T) {
	h := newHost(t)
	h.write("/etc/graven/volume.env", "GRAVEN_API=of-the-file\n")
	h.run()
	h.ok(h.systemctl("start", "volume@v1"))
	h.await("of-the-file", "volume@v1")
	var pid int
	_, err := fmt.Sscanf(h.said(": ready")[0], "graven-volume@v1: ready %d", &pid)
	h.ok(err)
	h.ok(syscall.Kill(pid, syscall.SIGUSR1))
	h.await(": ready", "volume@v1", "volume@v1")

	h.ok(h.systemctl("restart", "volume@v1"))
	h.await(": ready", "volume@v1", "volume@v1", "volume@v1")
	h.await("ends by terminated", "volume@v1")
}

func TestStopTakesAPattern(t *testing.T) {
	h := newHost(t)
	h.run()
	for _, unit := range []string{"volume@v1", "volume@v2", "agent"} {
		h.ok(h.systemctl("start", unit))
	}
	h.ok(h.systemctl("stop", "volume@*"))
	for unit, want := range map[string]bool{"volume@v1": false, "volume@v2": false, "agent": true} {
		if isActive := h.systemctl("is-active", unit) == nil; isActive != want {
			t.Errorf("%s is active: %t", unit, isActive)
		}
	}
}

func TestRefusals(t *testing.T) {
	h := newHost(t)
	if err := h.systemctl("start", "agent"); err == nil || !strings.Contains(err.Error(), "does not answer") {
		t.Errorf("without a supervisor: %v", err)
	}
	h.run()
	for _, c := range [][3]string{
		{"start", "volume@broken", "error: no such volume; hint: create it"},
		{"start", "volume@../x", "none of Graven's services"},
		{"start", "other", "no such file"},
		{"enable", "other", "no such file"},
		{"mask", "agent", "does not know"},
		{"start", "manager", "stopped"}, // the host has no state
	} {
		if err := h.systemctl(c[0], c[1]); err == nil || !strings.Contains(err.Error(), c[2]) {
			t.Errorf("%s %s: %v; want %q", c[0], c[1], err, c[2])
		}
	}
}
