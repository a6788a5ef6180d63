package objects

import (
	"errors"
	"os"
	"path/filepath"
	"sync"
	"testing"
)

// An object that was replaced is read as it is now, also if a read has opened the old file in the moment in which it was forgotten.
func TestForgetBesideReads(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	id, err := CreateFolder(dir, "")
	if err != nil {
		t.Fatal(err)
	}
	f, err := OpenFolder(dir, id)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	write := func(content byte) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(dir, "new"), []byte{content}, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Rename(filepath.Join(dir, "new"), filepath.Join(dir, "object")); err != nil {
			t.Fatal(err)
		}
	}
	for i := range 3000 {
		f.Forget("object")
		write(byte(i))
		var running sync.WaitGroup
		begun := make(chan struct{})
		for range 2 {
			running.Go(func() {
				<-begun
				_ = f.Get(t.Context(), "object", 0, make([]byte, 1)) // the old or the new one
			})
		}
		close(begun)
		write(byte(i + 1))
		f.Forget("object")
		running.Wait()
		p := make([]byte, 1)
		if err := f.Get(t.Context(), "object", 0, p); err != nil || p[0] != byte(i+1) {
			t.Fatalf("after %d turns: %d, %v, want %d", i, p[0], err, byte(i+1))
		}
	}
}

// Checks and scrubs begin with an object's size. They must not vouch for a file that is only still open.
func TestSizeOfAnOpenObjectThatWasRemoved(t *testing.T) {
	t.Parallel()
	root, err := os.OpenRoot(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	f, b := FolderIn(root), []byte("data")
	defer f.Close()
	if err := errors.Join(f.Put(t.Context(), "a", b), f.Get(t.Context(), "a", 0, b), root.Remove("a")); err != nil {
		t.Fatal(err)
	}
	if n, err := f.Size("a"); !errors.Is(err, ErrNotExist) {
		t.Errorf("the removed object has %d bytes: %v", n, err)
	}
}
