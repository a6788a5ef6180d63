package main

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// The usual folder for sockets must be this user's own: in another one, a socket could be replaced by a server that reads
// the disk's data.
func TestSocketFolder(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "graven-1")
	path := filepath.Join(dir, "v1.sock")
	lock, err := lockSocket(path, true)
	if err != nil {
		t.Fatal(err)
	}
	if err := lock.release(); err != nil {
		t.Error(err)
	}
	refused := func(what string) {
		t.Helper()
		if _, err := lockSocket(path, true); err == nil || !strings.Contains(err.Error(), "other users can replace sockets") {
			t.Errorf("%s: %v", what, err)
		}
	}
	if err := os.Chmod(dir, 0o777); err != nil {
		t.Fatal(err)
	}
	refused("a folder that others can write to")
	if err := os.Rename(dir, dir+"-moved"); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(dir+"-moved", dir); err != nil {
		t.Fatal(err)
	}
	refused("a link")
	lock, err = lockSocket(path, false) // the user has named it
	if err != nil {
		t.Fatal(err)
	}
	if err := lock.release(); err != nil {
		t.Error(err)
	}
}

// The unit's path for a volume fits into a socket's address, whatever the volume's name. Short names keep theirs.
func TestSocketOfTheUnit(t *testing.T) {
	t.Parallel()
	unit, err := os.ReadFile("../../deploy/systemd/graven-volume@.service")
	if err != nil {
		t.Fatal(err)
	}
	named := regexp.MustCompile(`(?m)^ExecStart=.* --socket (\S+)$`).FindSubmatch(unit)
	if named == nil {
		t.Fatal("the unit names no socket")
	}
	for n := 1; n <= 63; n++ {
		name := strings.Repeat("v", n)
		want := "/run/graven-" + name + "/" + name + ".sock"
		if n > 44 {
			want = "/run/graven-" + name + "/volume.sock"
		}
		if got, err := socketOf(strings.ReplaceAll(string(named[1]), "%i", name), name); got != want || err != nil || len(got) > maxSocketPath {
			t.Errorf("%d characters: %s, %v; want %s", n, got, err, want)
		}
	}
}

// Where other volumes may have their sockets, a path that is too long is refused.
func TestSocketPathTooLong(t *testing.T) {
	t.Parallel()
	path, err := socketOf("/"+strings.Repeat("d", 110)+"/v1.sock", "v1")
	if err == nil {
		_, err = lockSocket(path, false)
	}
	if err == nil || !strings.Contains(err.Error(), "has 119 bytes, and the path of a socket can have 107: name a shorter one with --socket") {
		t.Errorf("%v", err)
	}
}

// A command that only changes a volume does not need the usual socket, which another cluster's volume of this name may have.
func TestSocketInUse(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "v1")
	other := gateway{serveFlags: serveFlags{socket: path}}
	release, err := other.lockPlace()
	if err != nil {
		t.Fatal(err)
	}
	g := gateway{serveFlags: serveFlags{socket: path}}
	if _, err := g.lockPlace(); err == nil || !strings.Contains(err.Error(), "uses the socket "+path) {
		t.Errorf("another gateway: %v", err)
	}
	g.brief = true
	end, err := g.lockPlace()
	if err != nil || g.lock.socket == path {
		t.Fatalf("a command: %v, %+v", err, g.lock)
	}
	if err := errors.Join(end(), release()); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(filepath.Dir(g.lock.socket)); !os.IsNotExist(err) {
		t.Errorf("its folder is left: %v", err)
	}
}
