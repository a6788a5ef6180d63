package main

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	gatewaysocket "github.com/gravenio/graven/internal/socket"
)

// A volume keeps its block size through an upgrade and back, whatever the older server rewrites.
func TestBlockSizeAcrossReleases(t *testing.T) {
	skipShort(t)
	old, data := releasedProgram(t, beforeGuard), t.TempDir()
	flags := []string{"--daemons", "1", "--pool-size", "1GiB"}
	c := startDevOf(t, old, data, flags...)
	next := func(program string, more ...string) {
		t.Helper()
		if err := c.stop(); err != nil {
			t.Fatal(err)
		}
		c = startDevOf(t, program, data, append(more, flags...)...)
	}
	run := func(line string, status int, want string) {
		t.Helper()
		args := strings.Fields("volume " + line + " --api " + c.api)
		if args[1] == "create" {
			args = append(args, "--size", "1MiB", "--capacity", "64MiB", "--replicas", "1")
		}
		p := start(t, nil, args...)
		if got := p.exit(t); got != status || !regexp.MustCompile(want).MatchString(p.stdout()+p.stderr()) {
			t.Fatalf("%s: exit status %d, want %d and %q:\n%s%s", line, got, status, want, p.stdout(), p.stderr())
		}
	}
	store := " --store " + t.TempDir()
	run("create old --block-size 4K"+store, exitOK, "")
	run("create new --block-size 512"+store, exitUsage, "block_size_bytes")
	run("set old --block-size 512", exitFailed, "too old")

	next("graven")
	run("show old", exitOK, "block size +4096")
	run("snapshot create old@monday", exitOK, "")
	run("create clone --from old@monday", exitOK, "block size +4096")
	run("create new"+store, exitOK, "block size +512")
	run("set old --block-size 1024", exitUsage, "must be 512 or 4096")
	run("set old --block-size 512", exitOK, "block size +512")
	run("show clone", exitOK, "block size +4096")
	socket := filepath.Join(t.TempDir(), "s")
	s := c.serveVolumeAt(t, "new", socket)
	if r, err := gatewaysocket.ReadRecord(socket); r.BlockSize != 512 {
		t.Errorf("a keeper finds %+v, %v", r, err)
	}
	run("set new --block-size 4096", exitFailed, "stop its gateway")
	s.stop()

	next("graven", "--allow-downgrade")
	run("create meanwhile"+store, exitOK, "block size +4096")
	run("set meanwhile --block-size 512", exitFailed, "--allow-downgrade")
	next(old)
	run("rename new renamed", exitOK, "")
	next("graven")
	run("show renamed", exitOK, "block size +512")
}
