package socket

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
	lock, err := Acquire(path, true)
	if err != nil {
		t.Fatal(err)
	}
	if err := lock.Release(); err != nil {
		t.Error(err)
	}
	refused := func(what string) {
		t.Helper()
		if _, err := Acquire(path, true); err == nil || !strings.Contains(err.Error(), "other users can replace sockets") {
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
	lock, err = Acquire(path, false) // the user has named it
	if err != nil {
		t.Fatal(err)
	}
	if err := lock.Release(); err != nil {
		t.Error(err)
	}
}

// The unit's path for a volume fits into a socket's address, whatever the volume's name. Short names keep theirs.
func TestSocketOfTheUnit(t *testing.T) {
	t.Parallel()
	unit, err := os.ReadFile("../../../deploy/systemd/graven-volume@.service")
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
		if got, err := Path(strings.ReplaceAll(string(named[1]), "%i", name), name); got != want || err != nil || len(got) > maxSocketPath {
			t.Errorf("%d characters: %s, %v; want %s", n, got, err, want)
		}
	}
}

// Where other volumes may have their sockets, a path that is too long is refused.
func TestSocketPathTooLong(t *testing.T) {
	t.Parallel()
	path, err := Path("/"+strings.Repeat("d", 110)+"/v1.sock", "v1")
	if err == nil {
		_, err = Acquire(path, false)
	}
	if err == nil || !strings.Contains(err.Error(), "has 119 bytes, and the path of a socket can have 107: name a shorter one with --socket") {
		t.Errorf("%v", err)
	}
}

// Only the gateway's user can connect, whatever the umask allows.
func TestSocketIsPrivate(t *testing.T) {
	t.Parallel()
	l, err := Acquire(filepath.Join(t.TempDir(), "s"), false)
	if err != nil {
		t.Fatal(err)
	}
	ln, err := l.Listen(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if !IsPrivate(l.Path()) {
		t.Error("other users can connect")
	}
	if err := errors.Join(ln.Close(), l.Release()); err != nil {
		t.Error(err)
	}
}
