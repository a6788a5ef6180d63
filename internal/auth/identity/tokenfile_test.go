package identity

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/gravenio/graven/test/disk"
)

func TestTokenFile(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "tokens")
	_, a := newToken(t, "alice", time.Time{})
	_, b := newToken(t, "bob", time.Time{})
	for _, e := range []Entry{a, b} {
		if err := AddToken(path, e); err != nil {
			t.Fatal(err)
		}
	}
	if err := AddToken(path, a); err == nil {
		t.Error("the same entry was added twice")
	}
	info, err := os.Stat(path)
	if err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("mode %v, %v; want 0600", info.Mode(), err)
	}
	writeFile(t, path, "# mine\n"+a.String()+"\n"+b.String()) // no newline at the end
	if n, err := RemoveTokens(path, "nobody"); n != 0 || err != nil {
		t.Errorf("nobody's: %d, %v", n, err)
	}
	if err := os.Chmod(path, 0o640); err != nil {
		t.Fatal(err)
	}
	if n, err := RemoveTokens(path, "alice"); n != 1 || err != nil {
		t.Errorf("alice's: %d, %v", n, err)
	}
	if err := AddToken(path, a); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(path)
	if want := "# mine\n" + b.String() + "\n" + a.String() + "\n"; err != nil || string(text) != want {
		t.Errorf("the file has %q, %v; want %q", text, err, want)
	}
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o640 {
		t.Errorf("mode %v, %v; want the 0640 that it had", info.Mode(), err)
	}
	writeFile(t, path, "wrong")
	if err := AddToken(path, b); err == nil || !strings.Contains(err.Error(), "line 1") {
		t.Errorf("into a file that is wrong: %v", err)
	}
	if _, err := RemoveTokens(path, "bob"); err == nil {
		t.Error("out of a file that is wrong: no error")
	}
	if left, _ := filepath.Glob(filepath.Join(filepath.Dir(path), ".new-*")); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}

// Root revokes a token in a file of the server's user, through a symbolic link.
func TestTokenFileKeepsItsOwner(t *testing.T) {
	t.Parallel()
	if os.Geteuid() != 0 {
		disk.Lacks(t, "a file of another user needs root")
	}
	token, a := newToken(t, "alice", time.Time{})
	tokens, path := loadTokens(t, nil, a.String())
	link := filepath.Join(t.TempDir(), "link")
	if err := errors.Join(os.Chown(path, 1001, 1002), os.Symlink(path, link)); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{link, path} {
		if n, err := RemoveTokens(name, "alice"); n != 1 || err != nil {
			t.Fatalf("%d removed, %v", n, err)
		}
		if _, err := tokens.find(token); err == nil {
			t.Errorf("the token still works after its removal from %s", name)
		}
		var st syscall.Stat_t
		if err := syscall.Stat(path, &st); err != nil || st.Uid != 1001 || st.Gid != 1002 {
			t.Errorf("the file belongs to %d:%d, %v", st.Uid, st.Gid, err)
		}
		if err := AddToken(name, a); err != nil {
			t.Fatal(err)
		}
	}
}

// A command that has read the file before a revocation must not write the revoked token back.
func TestConcurrentChangesOfATokenFile(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "tokens")
	var all sync.WaitGroup
	for i := range 8 {
		_, e := newToken(t, fmt.Sprint("user", i), time.Time{})
		all.Go(func() {
			added := AddToken(path, e)
			if n, err := RemoveTokens(path, e.Principal.Name); n != 1 || added != nil || err != nil {
				t.Errorf("%s: %d removed, %v, %v", e.Principal.Name, n, added, err)
			}
		})
	}
	all.Wait()
	if text, err := os.ReadFile(path); len(text) > 0 || err != nil {
		t.Errorf("the file has %q, %v", text, err)
	}
}
