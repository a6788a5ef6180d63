package disktest

import (
	"context"
	_ "embed"
	"flag"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

//go:embed testdata/systemctl
var systemctl []byte

var (
	kills = flag.Int("kills", 2, "how often the gateway is killed under each file system with each driver")
	whole = flag.Bool("whole", false, "run csi-sanity, too")
	other = flag.String("other", "", "program of another release with `volume attach`, which takes turns with this one under a mounted file system")
	speed = flag.Bool("speed", false, "only measure")
)

// patience is how long a test waits for what must happen; what takes longer hangs.
const patience = 2 * time.Minute

var drivers = []string{"ublk", "nbd"} // read-only

// TestDisks runs twice: the first run ends with the machine's power, and the second one finds what has outlived that.
func TestDisks(t *testing.T) {
	if os.Getenv("GRAVEN_TEST_VM") == "" {
		t.Skip("it needs a machine of its own: see `make disktest`")
	}
	t.Setenv("PATH", "/sbin:/bin")
	sh(t, "mkdir -p /disk/store /run/units /run/systemd/system /mnt /etc && ln -sf /proc/mounts /etc/mtab && hostname h1 && echo running >/run/units/state")
	must(t, os.WriteFile("/bin/systemctl", systemctl, 0o700))
	_, first := os.Stat("/disk/cluster")
	background(t, "dev", "dev", "--data", "/disk/cluster", "--daemons", "1", "--pool-size", "512MiB", "--ttl", "15s", "--job-store", "/disk/store")
	shUntil(t, "graven daemon ls | grep -q ' up '")
	switch {
	case *speed:
		measure(t)
		return
	case first != nil:
		cutPower(t)
	}
	t.Run("power cut", afterPowerCut)
	for _, driver := range drivers {
		t.Run(driver, func(t *testing.T) { survives(t, driver) })
	}
	t.Run("published", published)
	t.Run("bad input", badInput) // it removes the module of ublk
	t.Run("csi", csiNode)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func attempt(command string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-c", command)
	cmd.WaitDelay = time.Second
	out, err := cmd.CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

// story is what the machine knows, for a test that has failed.
func story() string {
	out, _ := attempt("tail -n 8 /run/units/*.log /run/graven/disks/*/log /run/graven/disks/*/record.json; dmesg | tail -n 20; " +
		"for t in $(grep -l ') D ' /proc/[0-9]*/task/*/stat); do cat ${t%stat}comm ${t%stat}stack; done")
	return out
}

func sh(t *testing.T, command string) string {
	t.Helper()
	out, err := attempt(command)
	if err != nil {
		t.Fatalf("%s: %v\n%s\n%s", command, err, out, story())
	}
	return out
}

func fails(t *testing.T, command, with string) {
	t.Helper()
	if out, err := attempt(command); err == nil || !strings.Contains(out, with) {
		t.Fatalf("%s: %v, want %q in:\n%s\n%s", command, err, with, out, story())
	}
}

func shUntil(t *testing.T, command string) {
	t.Helper()
	sh(t, "until "+command+"; do sleep 0.2; done")
}

// background runs graven until the test ends, or kill is called.
func background(t *testing.T, name string, args ...string) (kill func()) {
	t.Helper()
	log, err := os.Create("/run/units/" + name + ".log")
	must(t, err)
	defer log.Close()
	cmd := exec.Command("graven", args...)
	cmd.Stdout, cmd.Stderr = log, log
	must(t, cmd.Start())
	t.Cleanup(func() { _, _ = cmd.Process.Signal(syscall.SIGTERM), cmd.Wait() })
	return func() { _, _ = cmd.Process.Kill(), cmd.Wait() }
}

func create(t *testing.T, name string) {
	t.Helper()
	sh(t, "graven volume create "+name+" --size 320MiB --replicas 1 --capacity 64MiB --store /disk/store")
}

func pidOf(t *testing.T, unit string) int {
	t.Helper()
	text, err := os.ReadFile("/run/units/" + unit + ".pid")
	must(t, err)
	pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
	must(t, err)
	return pid
}

// restart sends a unit's process a signal, and waits until the next one has been started.
func restart(t *testing.T, unit string, signal syscall.Signal) {
	t.Helper()
	pid := pidOf(t, unit)
	must(t, syscall.Kill(pid, signal))
	shUntil(t, "grep -vx "+strconv.Itoa(pid)+" /run/units/"+unit+".pid")
}
