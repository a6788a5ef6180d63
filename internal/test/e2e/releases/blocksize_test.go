package releases

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	gatewaysocket "github.com/gravenio/graven/internal/socket"
	"github.com/gravenio/graven/internal/test/e2e"
)

// A volume keeps its block size through an upgrade and back, whatever the older server rewrites.
func TestBlockSizeAcrossReleases(t *testing.T) {
	e2e.Long(t)
	old, data := e2e.ReleasedProgram(t, e2e.BeforeGuard), t.TempDir()
	flags := []string{"--daemons", "1", "--pool-size", "1GiB"}
	c := e2e.StartDevOf(t, old, data, flags...)
	next := func(program string, more ...string) {
		t.Helper()
		if err := c.Stop(); err != nil {
			t.Fatal(err)
		}
		c = e2e.StartDevOf(t, program, data, append(more, flags...)...)
	}
	run := func(line string, status int, want string) {
		t.Helper()
		args := strings.Fields("volume " + line + " --api " + c.API)
		if args[1] == "create" {
			args = append(args, "--size", "1MiB", "--capacity", "64MiB", "--replicas", "1")
		}
		p := e2e.Start(t, nil, args...)
		if got := p.Exit(t); got != status || !regexp.MustCompile(want).MatchString(p.Stdout()+p.Stderr()) {
			t.Fatalf("%s: exit status %d, want %d and %q:\n%s%s", line, got, status, want, p.Stdout(), p.Stderr())
		}
	}
	store := " --store " + t.TempDir()
	run("create old --block-size 4K"+store, e2e.ExitUsage, "is too old .*, and this program needs 0.8.0")
	run("create old"+store, e2e.ExitOK, "")
	run("create new --block-size 512"+store, e2e.ExitUsage, "block_size_bytes")
	run("set old --block-size 512", e2e.ExitFailed, "too old")

	next("graven")
	run("show old", e2e.ExitOK, "block size +4096")
	run("snapshot create old@monday", e2e.ExitOK, "")
	run("create clone --from old@monday", e2e.ExitOK, "block size +4096")
	run("create new"+store, e2e.ExitOK, "block size +512")
	run("set old --block-size 1024", e2e.ExitUsage, "must be 512 or 4096")
	run("set old --block-size 512", e2e.ExitOK, "block size +512")
	run("show clone", e2e.ExitOK, "block size +4096")
	socket := filepath.Join(t.TempDir(), "s")
	s := c.ServeVolumeAt(t, "new", socket)
	if r, err := gatewaysocket.ReadRecord(socket); r.BlockSize != 512 {
		t.Errorf("a keeper finds %+v, %v", r, err)
	}
	run("set new --block-size 4096", e2e.ExitFailed, "stop its gateway")
	s.Stop()

	next("graven", "--allow-downgrade")
	run("create meanwhile"+store, e2e.ExitOK, "block size +4096")
	run("set meanwhile --block-size 512", e2e.ExitFailed, "--allow-downgrade")
	next(old)
	run("rename new renamed", e2e.ExitOK, "")
	next("graven")
	run("show renamed", e2e.ExitOK, "block size +512")
}
