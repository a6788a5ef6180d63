package objects

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"go.uber.org/goleak"
	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/test/disk"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func newFolder(t *testing.T) (*Folder, string) {
	t.Helper()
	dir := t.TempDir()
	id, err := CreateFolder(dir, "")
	if err != nil {
		t.Fatal(err)
	}
	f, err := OpenFolder(dir, id)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = f.Close() })
	return f, dir
}

// conform tests what every store promises.
func conform(t *testing.T, s Store) {
	t.Helper()
	ctx := context.Background()
	content := bytes.Repeat([]byte("0123456789"), 1000)
	names := []string{"v1/s/1", "v1/s/2", "v1/p/1", "v2/s/1"}
	for _, name := range names {
		for range 2 { // a repeated Put changes nothing
			if err := s.Put(ctx, name, content); err != nil {
				t.Fatal(err)
			}
		}
	}
	p := make([]byte, 7)
	if err := s.Get(ctx, "v1/s/1", 9990, p); err != nil || string(p) != "0123456" {
		t.Errorf("a part: %q, %v", p, err)
	}
	for _, off := range []int64{9995, 10000, 20000} {
		if err := s.Get(ctx, "v1/s/1", off, p); !errors.Is(err, ErrShort) {
			t.Errorf("beyond the end, from %d: %v", off, err)
		}
	}
	for most, want := range map[int64]string{4: "6789", 20000: string(content)} {
		if got, err := s.Tail(ctx, "v1/s/1", most); err != nil || string(got) != want {
			t.Errorf("the last %d bytes: %d, %v", most, len(got), err)
		}
	}
	if err := s.Get(ctx, "v1/s/3", 0, p); !errors.Is(err, ErrNotExist) {
		t.Errorf("a part of an object that isn't there: %v", err)
	}
	if _, err := s.Tail(ctx, "v3/s/1", 9); !errors.Is(err, ErrNotExist) {
		t.Errorf("the end of an object that isn't there: %v", err)
	}
	list := func(prefix string) (all []string) {
		t.Helper()
		err := s.List(ctx, prefix, func(name string, size int64) error {
			if size != int64(len(content)) {
				t.Errorf("%s has %d bytes", name, size)
			}
			all = append(all, name)
			return nil
		})
		if err != nil {
			t.Errorf("list %q: %v", prefix, err)
		}
		slices.Sort(all)
		return all
	}
	if got := list("v1/"); !slices.Equal(got, []string{"v1/p/1", "v1/s/1", "v1/s/2"}) {
		t.Errorf("v1 has %v", got)
	}
	if got := list("v3/"); got != nil {
		t.Errorf("v3 has %v", got)
	}
	if got := list(""); !slices.Equal(got, []string{"v1/p/1", "v1/s/1", "v1/s/2", "v2/s/1"}) {
		t.Errorf("the store has %v", got)
	}
	stop := errors.New("stop")
	if err := s.List(ctx, "", func(string, int64) error { return stop }); !errors.Is(err, stop) {
		t.Errorf("a list that is stopped: %v", err)
	}
	for range 2 {
		if err := s.Delete(ctx, "v1/s/1"); err != nil {
			t.Error(err)
		}
	}
	if got := list("v1/s/"); !slices.Equal(got, []string{"v1/s/2"}) {
		t.Errorf("after a delete: %v", got)
	}
	if err := s.Put(ctx, "v1/empty", nil); err != nil {
		t.Error(err)
	}
	if b, err := s.Tail(ctx, "v1/empty", 9); err != nil || len(b) > 0 {
		t.Errorf("the end of an empty object: %q, %v", b, err)
	}
	if err := s.Delete(ctx, "v1/empty"); err != nil {
		t.Error(err)
	}
}

func TestFolder(t *testing.T) {
	t.Parallel()
	f, dir := newFolder(t)
	conform(t, f)
	left, err := filepath.Glob(filepath.Join(dir, "*", "*", "*"+unfinished+"*"))
	if err != nil || left != nil {
		t.Errorf("unfinished files: %v, %v", left, err)
	}
}

// A folder is recognized by its marker: an unmounted disk looks like an empty folder.
func TestFolderIsRecognized(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if _, err := OpenFolder(dir, "x"); !errors.Is(err, ErrNoStore) || !strings.Contains(err.Error(), "mounted") {
		t.Errorf("an empty folder: %v", err)
	}
	if _, err := CreateFolder(filepath.Join(dir, "missing"), ""); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a missing folder: %v", err)
	}
	id, err := CreateFolder(dir, "")
	if err != nil {
		t.Fatal(err)
	}
	if again, err := CreateFolder(dir, ""); err != nil || again != id {
		t.Errorf("created again: %s, %v", again, err)
	}
	if _, err := OpenFolder(dir, strings.Repeat("0", 36)); !errors.Is(err, ErrForeign) {
		t.Errorf("another store: %v", err)
	}
	if err := os.WriteFile(filepath.Join(dir, markerName), []byte("hello"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := CreateFolder(dir, ""); !errors.Is(err, ErrForeign) {
		t.Errorf("a marker that is none: %v", err)
	}
}

// The folder stays open, so a store that is moved or covered by a mount is still the same.
func TestFolderStaysTheSame(t *testing.T) {
	t.Parallel()
	f, dir := newFolder(t)
	moved := dir + "-moved"
	if err := os.Rename(dir, moved); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(moved) })
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := f.Put(context.Background(), "v1/s/1", []byte("x")); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(moved, "v1/s/1")); err != nil {
		t.Error(err)
	}
}

// What a killed gateway has left of an object is removed. An object that is being put is not.
func TestRemoveUnfinished(t *testing.T) {
	t.Parallel()
	f, dir := newFolder(t)
	if err := f.Put(t.Context(), "v1/s/1", []byte("x")); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"v1/s/2", "v1/s/3"} {
		if err := os.WriteFile(filepath.Join(dir, name+unfinished+"7"), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := RemoveUnfinished(t.Context(), f, "v1/", func(name string) bool { return name == "v1/s/2" }); err != nil {
		t.Fatal(err)
	}
	if left, err := filepath.Glob(filepath.Join(dir, "v1/s/*")); err != nil || len(left) != 2 || filepath.Base(left[0]) != "1" || filepath.Base(left[1]) != "3"+unfinished+"7" {
		t.Errorf("left are %v, %v", left, err)
	}
}

func TestRemoveAll(t *testing.T) {
	t.Parallel()
	f, dir := newFolder(t)
	for _, name := range []string{"v1/s/1", "v1/s/2", "v1/c/1", "v2/s/1"} {
		if err := f.Put(context.Background(), name, []byte("x")); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(filepath.Join(dir, "v1/s/3"+unfinished+"7"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	var removed atomic.Int64
	for range 2 { // nothing is left to remove the second time
		if err := RemoveAll(context.Background(), f, "v1", func() { removed.Add(1) }); err != nil {
			t.Fatal(err)
		}
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) != 2 || removed.Load() != 3 {
		t.Errorf("%d were removed, and the folder has %v, %v", removed.Load(), left, err)
	}
	if err := f.Put(context.Background(), "v1/s/1", []byte("x")); err != nil {
		t.Errorf("a Put after that: %v", err)
	}
}

// Of several who make a folder a store at the same time, all get the same ID.
func TestCreateFolderAtOnce(t *testing.T) {
	t.Parallel()
	for range 20 {
		dir, ids := t.TempDir(), make(chan string, 4)
		for range cap(ids) {
			go func() {
				id, err := CreateFolder(dir, "")
				if err != nil {
					t.Error(err)
				}
				ids <- id
			}()
		}
		first := <-ids
		for range cap(ids) - 1 {
			if id := <-ids; id != first {
				t.Fatalf("two IDs of one store: %s, %s", first, id)
			}
		}
		if files, err := os.ReadDir(dir); err != nil || len(files) != 1 {
			t.Errorf("%v, %v", files, err)
		}
	}
}

// A folder keeps files open for reads: not more than the limit, none that it has deleted, and none after its end.
//
// The test is not parallel, because it takes all the room that the process has for files with direct reads.
func TestOpenFilesAreBounded(t *testing.T) {
	f, dir := newFolder(t)
	ctx, p := context.Background(), make([]byte, 1)
	open := func() int {
		files := map[string]bool{}
		fds, err := os.ReadDir("/proc/self/fd")
		if err != nil {
			t.Fatal(err)
		}
		for _, fd := range fds {
			if to, err := os.Readlink("/proc/self/fd/" + fd.Name()); err == nil && strings.HasPrefix(to, dir+"/") {
				files[to] = true // it may be open for direct reads, too
			}
		}
		return len(files)
	}
	for i := range filesToKeep() + 5 {
		name := strconv.Itoa(i)
		if err := os.WriteFile(filepath.Join(dir, name), []byte{byte(i)}, 0o600); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			if err := f.Get(ctx, name, 0, p); err != nil || p[0] != byte(i) {
				t.Fatalf("object %d: %v, %v", i, p, err)
			}
		}
	}
	if n := open(); n != filesToKeep() {
		t.Errorf("%d files are open, want %d", n, filesToKeep())
	}
	last := strconv.Itoa(filesToKeep() + 4)
	if err := f.Delete(ctx, last); err != nil {
		t.Fatal(err)
	}
	if err := f.Get(ctx, last, 0, p); !errors.Is(err, ErrNotExist) {
		t.Errorf("a deleted object: %v", err)
	}
	if err := f.Close(); err != nil || open() != 0 {
		t.Errorf("%d files are open at the end (%v)", open(), err)
	}
}

// Files that are kept for reads are closed when there are none left for others.
func TestTooManyOpenFiles(t *testing.T) {
	t.Parallel()
	f, _ := newFolder(t)
	for _, name := range []string{"a", "b", "c", "d"} {
		if err := errors.Join(f.Put(t.Context(), name, []byte("x")), f.Get(t.Context(), name, 0, make([]byte, 1))); err != nil {
			t.Fatal(err)
		}
	}
	err := f.sparing(func() error {
		if f.files.Len() > 1 {
			return &fs.PathError{Op: "open", Path: "e", Err: unix.EMFILE}
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}

// A process that may open only a few files reads, writes and lists more objects than that.
func TestFewOpenFiles(t *testing.T) {
	disk.Tool(t, "sh")
	const variable = "OBJECTS_TEST_FEW"
	if os.Getenv(variable) == "" {
		cmd := exec.Command("sh", "-c", `ulimit -n 64 && exec "$0" -test.run="$1" -test.v`, os.Args[0], "^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), variable+"=1")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%v: %s", err, out)
		}
		return
	}
	f, _ := newFolder(t)
	ctx, running := context.Background(), sync.WaitGroup{}
	for i := range 8 {
		running.Go(func() {
			for j := range 50 {
				name := fmt.Sprintf("v1/s/%d-%d", i, j)
				p := make([]byte, len(name))
				if err := errors.Join(f.Put(ctx, name, []byte(name)), f.Get(ctx, name, 0, p)); err != nil || string(p) != name {
					t.Errorf("%s: %q, %v", name, p, err)
				}
			}
		})
	}
	running.Wait()
	n := 0
	if err := f.List(ctx, "v1/", func(string, int64) error { n++; return nil }); err != nil || n != 400 {
		t.Errorf("%d objects are listed, %v", n, err)
	}
}

// What is read at once is what Get reads. A file system need not be able to do so.
func TestGetNow(t *testing.T) {
	t.Parallel()
	f, _ := newFolder(t)
	ctx, p := context.Background(), make([]byte, 3)
	if err := f.Put(ctx, "a", []byte("0123456789")); err != nil {
		t.Fatal(err)
	}
	if f.GetNow("a", 0, p) {
		t.Error("an object was read at once that is not open")
	}
	if err := f.Get(ctx, "a", 0, p); err != nil {
		t.Fatal(err)
	}
	if f.GetNow("a", 5, p) && string(p) != "567" {
		t.Errorf("read %q", p)
	}
	if f.GetNow("a", 8, p) || f.GetNow("b", 0, p) {
		t.Error("read what is not there")
	}
	if err := f.Delete(ctx, "a"); err != nil || f.GetNow("a", 0, p) {
		t.Errorf("read a deleted object (%v)", err)
	}
}

// A file system that takes no files, such as one that an operator has made read-only to save a failing disk, is asked for other blocks.
func TestUnreadableOnReadOnly(t *testing.T) {
	t.Parallel()
	dir := disk.Ext4(t, 8<<20)
	id, err := CreateFolder(dir, "")
	if err != nil {
		t.Fatal(err)
	}
	f, err := OpenFolder(dir, id)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if err := f.Put(t.Context(), "v1/s/1", make([]byte, 10000)); err != nil {
		t.Fatal(err)
	}
	disk.ReadOnly(t, dir)
	dead := false
	f.read = func(file *os.File, p []byte, off int64) (int, error) {
		if dead || off <= 5000 && 5000 < off+int64(len(p)) {
			return 0, &os.PathError{Op: "read", Path: file.Name(), Err: unix.EIO}
		}
		return file.ReadAt(p, off)
	}
	if err := f.Get(t.Context(), "v1/s/1", 4950, make([]byte, 100)); !errors.Is(err, ErrUnreadable) {
		t.Errorf("a bad sector: %v", err)
	}
	dead = true
	if err := f.Get(t.Context(), "v1/s/1", 4950, make([]byte, 100)); !errors.Is(err, unix.EIO) || errors.Is(err, ErrUnreadable) {
		t.Errorf("a dead disk: %v", err)
	}
}

// What is there and can't be opened is told from what is missing, and from a folder in which nothing works.
func TestRefusedObjects(t *testing.T) {
	t.Parallel()
	f, dir := newFolder(t)
	if err := f.Put(t.Context(), "v1/s/1", []byte("x")); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(os.Mkdir(filepath.Join(dir, "v1/s/2"), 0o700), os.Symlink("/etc/hostname", filepath.Join(dir, "v1/s/3"))); err != nil {
		t.Fatal(err)
	}
	f.read = func(file *os.File, p []byte, off int64) (int, error) {
		if strings.HasSuffix(file.Name(), "/1") {
			return 0, &os.PathError{Op: "open", Path: file.Name(), Err: unix.EACCES} // root may read everything
		}
		return file.ReadAt(p, off)
	}
	for _, name := range []string{"v1/s/1", "v1/s/2", "v1/s/3"} {
		if err := f.Get(t.Context(), name, 0, make([]byte, 1)); !errors.Is(err, ErrRefused) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if err := os.RemoveAll(filepath.Join(dir, "v1")); err != nil {
		t.Fatal(err)
	}
	if f.Put(t.Context(), "v1/s/1", []byte("x")) == nil {
		t.Error("the first Put into a folder that was removed works")
	}
	if err := f.Put(t.Context(), "v1/s/1", []byte("x")); err != nil {
		t.Errorf("the next one: %v", err)
	}
}

// A bad sector is told from a medium that has gone: that one takes no file either, and may come back.
func TestUnreadable(t *testing.T) {
	t.Parallel()
	f, dir := newFolder(t)
	ctx := context.Background()
	if err := f.Put(ctx, "v1/s/1", make([]byte, 10000)); err != nil {
		t.Fatal(err)
	}
	f.read = func(file *os.File, p []byte, off int64) (int, error) {
		if off <= 5000 && 5000 < off+int64(len(p)) {
			return 0, &os.PathError{Op: "read", Path: file.Name(), Err: unix.EIO}
		}
		return file.ReadAt(p, off)
	}
	p := make([]byte, 100)
	if err := f.Get(ctx, "v1/s/1", 4000, p); err != nil {
		t.Errorf("a good part: %v", err)
	}
	if err := f.Get(ctx, "v1/s/1", 4950, p); !errors.Is(err, ErrUnreadable) {
		t.Errorf("a bad sector: %v", err)
	}
	if _, err := f.Tail(ctx, "v1/s/1", 6000); !errors.Is(err, ErrUnreadable) {
		t.Errorf("a tail with a bad sector: %v", err)
	}
	if left, err := filepath.Glob(filepath.Join(dir, "*"+unfinished+"*")); err != nil || len(left) > 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
	if err := errors.Join(f.Get(ctx, "v1/s/1", 4000, p), os.RemoveAll(dir)); err != nil { // the object stays open
		t.Fatal(err)
	}
	if err := f.Get(ctx, "v1/s/1", 4950, p); !errors.Is(err, unix.EIO) || errors.Is(err, ErrUnreadable) {
		t.Errorf("a medium that takes nothing: %v", err)
	}
}

// A store whose marker was cleaned away is itself again. A folder without the volume's objects is not taken for it.
func TestRestoreMarker(t *testing.T) {
	t.Parallel()
	f, dir := newFolder(t)
	id, err := f.id()
	if err == nil {
		err = errors.Join(f.Put(t.Context(), "v1/s/1", []byte("x")), os.Remove(filepath.Join(dir, markerName)))
	}
	if err != nil {
		t.Fatal(err)
	}
	here := Location{Dir: dir}
	if err := Restore(t.Context(), here, id, "v2"); !errors.Is(err, ErrNoStore) {
		t.Errorf("without objects of the volume: %v", err)
	}
	if err := Restore(t.Context(), here, id, "v1"); err != nil {
		t.Errorf("with objects of the volume: %v", err)
	}
	if got, err := Create(t.Context(), here); err != nil || got != id {
		t.Errorf("the store is %s again, %v; want %s", got, err, id)
	}
}

// A file system that has gone and is mounted again is found again, but not another one in its place.
func TestMountedAgain(t *testing.T) {
	t.Parallel()
	f, dir := newFolder(t)
	p := make([]byte, 1)
	if err := errors.Join(f.Put(t.Context(), "v1/s/1", []byte("x")), f.Get(t.Context(), "v1/s/1", 0, p)); err != nil {
		t.Fatal(err)
	}
	old := f.root()
	f.read = func(file *os.File, p []byte, off int64) (int, error) {
		if f.root() == old {
			return 0, unix.ENOTCONN
		}
		return file.ReadAt(p, off)
	}
	if err := f.Get(t.Context(), "v1/s/1", 0, p); err != nil {
		t.Errorf("a read after the server of the file system has died: %v", err)
	}
	_ = f.root().Close() // as all calls fail then
	if err := f.Put(t.Context(), "v1/s/2", []byte("y")); err != nil {
		t.Errorf("a write: %v", err)
	}
	if err := os.WriteFile(filepath.Join(dir, markerName), []byte(newUUID()+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	_ = f.root().Close()
	if err := f.Put(t.Context(), "v1/s/3", []byte("z")); err == nil {
		t.Error("another store is written to")
	}
}
