package clusters

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/e2e"
)

// piped runs graven with all that it says in a pipe, which is returned once a line
// had the word.
func piped(t *testing.T, word string, args ...string) (*exec.Cmd, *os.File, string) {
	t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	t.Cleanup(func() { _ = r.Close() })
	if _, err := unix.FcntlInt(w.Fd(), unix.F_SETPIPE_SZ, 4096); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("graven", args...)
	cmd.Stdout, cmd.Stderr = w, w
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if cmd.ProcessState == nil {
			_ = cmd.Process.Kill()
			_ = cmd.Wait()
		}
	})
	if err := r.SetReadDeadline(time.Now().Add(e2e.Patience)); err != nil {
		t.Fatal(err)
	}
	var said strings.Builder
	for in := bufio.NewReader(r); ; {
		line, err := in.ReadString('\n')
		if said.WriteString(line); err != nil {
			t.Fatalf("graven %s: %v\n%s", args[0], err, said.String())
		}
		if strings.Contains(line, word) {
			return cmd, r, line
		}
	}
}

// leaves ends the process, which must be in order.
func leaves(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Error(err)
	}
	if err := cmd.Wait(); err != nil {
		t.Errorf("graven %s: %v", cmd.Args[1], err)
	}
}

// Whoever reads the log goes away, as `head -1` does: the process goes on without him.
func TestNobodyReadsTheLog(t *testing.T) {
	e2e.Long(t)
	c := e2e.StartDev(t, t.TempDir(), "--daemons", "1", "--pool-size", e2e.SmallPool)
	etcd := c.Process.Await(t, `(?m)^etcd .* (http://\S+)$`)[1]
	for word, args := range map[string][]string{
		"serving the API": {"server", "--listen", "127.0.0.1:0", "--etcd-insecure", "--etcd-endpoints", etcd},
		"registered":      {"agent", "--id", "d9", "--dir", filepath.Join(t.TempDir(), "d9"), "--api", c.API, "--pool-size", e2e.SmallPool},
		"ready":           {"dev", "--daemons", "1", "--data", t.TempDir(), "--api", "127.0.0.1:0", "--pool-size", e2e.SmallPool},
	} {
		t.Run(args[0], func(t *testing.T) {
			t.Parallel()
			cmd, log, _ := piped(t, word, args...)
			if err := log.Close(); err != nil {
				t.Fatal(err)
			}
			leaves(t, cmd) // it says so, to nobody
		})
	}
}

// Whoever reads the log hangs: requests are answered all the same.
func TestReaderOfTheLogHangs(t *testing.T) {
	e2e.Long(t)
	c := e2e.StartDev(t, t.TempDir(), "--daemons", "1", "--pool-size", e2e.SmallPool)
	etcd := c.Process.Await(t, `(?m)^etcd .* (http://\S+)$`)[1]
	cmd, _, line := piped(t, "serving the API", "server", "--listen", "127.0.0.1:0",
		"--etcd-insecure", "--etcd-endpoints", etcd)
	_, address, _ := strings.Cut(line, "address=")
	address, _, _ = strings.Cut(address, " ")
	api := e2e.Observer{T: t, API: address}.Client().API()
	ctx, cancel := context.WithTimeout(t.Context(), e2e.Patience)
	defer cancel()
	await.Until(t, func() string { return "the server has read the cluster's state" }, func() bool {
		_, err := apicall.Checked(api.ListLogsWithResponse(ctx, nil))
		return err == nil
	})
	for i := range 100 { // each leaves a line of the audit log
		name := fmt.Sprint("none", i)
		if _, err := apicall.Checked(api.DeleteLogWithResponse(ctx, name, nil)); !openapi.IsProblem(err, openapi.ProblemNotFound) {
			t.Fatalf("request %d: %v", i, err)
		}
	}
	leaves(t, cmd)
}

// A cluster that has no room says so in a line, when it begins and when the disk fills
// up later; it goes on once there is room.
func TestDevOnAFullDisk(t *testing.T) {
	e2e.Long(t)
	_, errs, status := e2e.Run(t, nil, "dev", "--data", disk.Tmpfs(t, 20<<10), "--api", "127.0.0.1:0")
	if status != e2e.ExitFailed || !regexp.MustCompile(`(?m)^error: .* are free in .*\nhint: .*\n\z`).MatchString(errs) {
		t.Errorf("exit status %d\n%s", status, errs)
	}

	folder := disk.Tmpfs(t, 180<<20)
	args := []string{"dev", "--data", folder, "--daemons", "1", "--api", "127.0.0.1:0", "--pool-size", "16MiB"}
	dev := e2e.Start(t, nil, args...)
	api := dev.Await(t, `(?m)^ready (http://\S+)`)[1]
	filler := filepath.Join(folder, "filler")
	if err := os.WriteFile(filler, make([]byte, 180<<20), 0o600); !errors.Is(err, syscall.ENOSPC) {
		t.Fatal(err)
	}
	await.Until(t, func() string { return "etcd finds room" }, func() bool {
		_, _, status := e2e.Run(t, nil, "log", "create", fmt.Sprint("l", time.Now().UnixNano()), "--replicas", "1", "--capacity", "1MiB", "--media", "volatile", "--api", api)
		return status != e2e.ExitOK
	})
	status = dev.Exit(t)
	if errs := dev.Stderr(); status != e2e.ExitFailed || !strings.Contains(errs, "error: no space is left for") || strings.Contains(errs, "goroutine") {
		t.Errorf("exit status %d\n%s", status, errs)
	}
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	dev = e2e.Start(t, nil, args...)
	dev.Await(t, `(?m)^ready `)
	dev.Send(t, syscall.SIGTERM)
	if status := dev.Exit(t); status != e2e.ExitOK {
		t.Errorf("exit status %d\n%s", status, dev.Stderr())
	}
}
