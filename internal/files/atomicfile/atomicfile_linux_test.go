package atomicfile

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/test/disk"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func needRoot(t *testing.T) {
	t.Helper()
	if os.Geteuid() != 0 {
		disk.Lacks(t, "files of other users need root")
	}
}

func create(t *testing.T, path string, a Access) {
	t.Helper()
	must(t, os.WriteFile(path, []byte("old"), 0o600), os.Chown(path, a.UID, a.GID), os.Chmod(path, a.Mode))
}

func own(mode os.FileMode) Access { return Access{os.Geteuid(), os.Getegid(), mode} }

// want also checks that no unfinished file is left.
func want(t *testing.T, path, content string, a Access) {
	t.Helper()
	text, err := os.ReadFile(path)
	info, statErr := os.Lstat(path)
	must(t, err, statErr)
	if string(text) != content || accessOf(info) != a {
		t.Errorf("%s has %q and %+v, want %q and %+v", path, text, accessOf(info), content, a)
	}
	if left, _ := filepath.Glob(filepath.Join(filepath.Dir(path), Unfinished+"*")); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}

func TestReplace(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	private, public, readable := dir+"/private", dir+"/public", own(0o644)
	must(t, Write(private, []byte("1")), Replace(public, Options{New: &readable}, Bytes([]byte("1"))))
	want(t, public, "1", readable)
	must(t, Write(public, []byte("2")), Replace(private, Options{New: &readable}, Bytes([]byte("2"))))
	want(t, public, "2", readable)
	want(t, private, "2", own(0o600))
	if err := Replace(public, Options{}, func(io.Writer) error { return io.EOF }); !errors.Is(err, io.EOF) {
		t.Errorf("a failed fill returns %v", err)
	}
	want(t, public, "2", readable)

	must(t, os.Symlink(private, dir+"/"+Unfinished+"x"))
	must(t, Replace(public, Options{Temporary: Unfinished + "x"}, Bytes([]byte("3"))))
	want(t, public, "3", readable)
	want(t, private, "2", own(0o600))

	must(t, unix.Mkfifo(dir+"/pipe", 0o600), os.Symlink("loop", dir+"/loop"))
	for _, name := range []string{"/pipe", "/loop", "/", "/no/folder"} {
		if Write(dir+name, nil) == nil {
			t.Errorf("%s was replaced", name)
		}
	}
}

func TestLinksStay(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	must(t, os.MkdirAll(dir+"/a/b", 0o700), os.Symlink("a/b", dir+"/folder"))
	must(t, os.Symlink("../target", dir+"/a/b/second"), os.Symlink(dir+"/folder/second", dir+"/first"))
	for _, content := range []string{"created", "replaced"} {
		must(t, Write(dir+"/first", []byte(content)))
		want(t, dir+"/a/target", content, own(0o600))
	}
}

func TestLinkOfAnotherUser(t *testing.T) {
	t.Parallel()
	needRoot(t)
	for owner, content := range map[int]string{1001: "new", 1002: "old", 0: "old"} {
		dir, a := t.TempDir(), Access{owner, 0, 0o600}
		create(t, dir+"/target", a)
		must(t, os.Symlink("target", dir+"/link"), os.Lchown(dir+"/link", 1001, 0))
		if err := Write(dir+"/link", []byte("new")); (err == nil) != (content == "new") {
			t.Errorf("target of user %d: %v", owner, err)
		}
		want(t, dir+"/target", content, a)
	}
}

func TestAccessListStays(t *testing.T) {
	t.Parallel()
	path := t.TempDir() + "/file"
	create(t, path, own(0o640))
	// user::rw-, user:1001:r--, group::---, mask::r--, other::---
	list := []byte("\x02\x00\x00\x00" + "\x01\x00\x06\x00\xff\xff\xff\xff" + "\x02\x00\x04\x00\xe9\x03\x00\x00" +
		"\x04\x00\x00\x00\xff\xff\xff\xff" + "\x10\x00\x04\x00\xff\xff\xff\xff" + "\x20\x00\x00\x00\xff\xff\xff\xff")
	if err := unix.Setxattr(path, listAttribute, list, 0); err != nil {
		t.Skipf("the file system has no access lists: %v", err)
	}
	must(t, Write(path, []byte("new")))
	want(t, path, "new", own(0o640))
	got := make([]byte, len(list))
	if _, err := unix.Getxattr(path, listAttribute, got); err != nil || !bytes.Equal(got, list) {
		t.Errorf("the access list is %x, %v", got, err)
	}
}

// as calls f in a thread that has only this user's rights to files.
func as(uid int, f func() error) error {
	done := make(chan error)
	go func() {
		runtime.LockOSThread() // the thread ends with the goroutine
		if err := errors.Join(unix.Setfsgid(uid), unix.Setfsuid(uid)); err != nil {
			done <- err
			return
		}
		done <- f()
	}()
	return <-done
}

func TestOwnerAndGroupStay(t *testing.T) {
	t.Parallel()
	needRoot(t)
	for name, c := range map[string]struct {
		caller        int
		before, after Access
		content       string
	}{
		"root":                  {0, Access{1001, 1002, 0o440}, Access{1001, 1002, 0o440}, "new"},
		"another owner":         {1001, Access{1002, 1001, 0o660}, Access{1002, 1001, 0o660}, "old"},
		"another group":         {1001, Access{1001, 1002, 0o640}, Access{1001, 1002, 0o640}, "old"},
		"group without rights":  {1001, Access{1001, 1002, 0o600}, Access{1001, 1001, 0o600}, "new"},
		"root has left it here": {1001, Access{0, 1002, 0o600}, Access{1001, 1001, 0o600}, "new"},
	} {
		dir := t.TempDir()
		create(t, dir+"/file", c.before)
		root, err := os.OpenRoot(dir)
		must(t, err, os.Chmod(dir, 0o777))
		err = as(c.caller, func() error { return ReplaceIn(root, "file", Options{}, Bytes([]byte("new"))) })
		if (err == nil) != (c.content == "new") {
			t.Errorf("%s: %v", name, err)
		}
		want(t, dir+"/file", c.content, c.after)
		must(t, root.Close())
	}
}
