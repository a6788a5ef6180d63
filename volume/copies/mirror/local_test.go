package mirror

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/internal/files/aio/aiotest"
	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
	"github.com/gravenio/graven/volume/objects/direct"
	"github.com/gravenio/graven/volume/objects/gather"
)

// nearby is a volume with a copy in a folder on the gateway's host, which can hang, and another one elsewhere. Both have one object.
type nearby struct {
	*cluster
	store  *Store
	copy   format.ID
	object format.Name
	bytes  []byte
}

func newNearby(t *testing.T) *nearby {
	c := newCluster(t, 2)
	c.hosts[0].hidden = false
	n := &nearby{cluster: c, copy: c.state.Copies[0].ID}
	n.store = c.gateway(c.options(), nil)
	n.object, n.bytes = c.put(n.store, 1)
	c.until("the folder is read first", n.isFirst)
	return n
}

// isFirst reports whether reads begin with the folder.
func (n *nearby) isFirst() bool {
	all, _ := n.store.registry.sources(n.object)
	return all[0].id == n.copy
}

func (n *nearby) read(ctx context.Context) error {
	got := make([]byte, len(n.bytes))
	err := n.store.Get(ctx, n.object.String(), 0, got)
	if err == nil && !slices.Equal(got, n.bytes) {
		err = errors.New("other bytes")
	}
	return err
}

// hang makes reads of the object in the folder hang until the function is called that it returns.
func (n *nearby) hang() (end func()) {
	n.t.Helper()
	file, pipe := filepath.Join(copies.Folder(n.hosts[0].dir, n.copy.String()), n.object.String()), filepath.Join(n.t.TempDir(), "pipe")
	n.store.registry.localCopies(n.volume)[0].folder.Load().Forget(n.object.String())
	if err := errors.Join(unix.Mkfifo(pipe, 0o600), os.Remove(file), os.Link(pipe, file)); err != nil { // to open it takes until somebody writes
		n.t.Fatal(err)
	}
	return func() {
		n.t.Helper()
		err := errors.Join(os.Remove(file), os.WriteFile(file, n.bytes, 0o600))
		w, werr := os.OpenFile(pipe, os.O_WRONLY, 0)
		if err := errors.Join(err, werr); err != nil {
			n.t.Fatal(err)
		}
		n.t.Cleanup(func() { _ = w.Close() })
	}
}

// While a client's read in a folder on this host hangs, others read another copy. After that, reads there have a limit.
func TestReadInFolderHangs(t *testing.T) {
	t.Parallel()
	n := newNearby(t)
	end := n.hang()
	hangs := make(chan error, 1)
	go func() { hangs <- n.read(t.Context()) }()
	n.until("another copy is read first", func() bool { return !n.isFirst() })
	if err := n.read(t.Context()); err != nil {
		t.Errorf("while another read hangs: %v", err)
	}
	end()
	if err := <-hangs; err != nil {
		t.Errorf("the read that hung: %v", err)
	}
	n.until("the folder is read again", n.isFirst)
	end = n.hang()
	if err := n.read(t.Context()); err != nil {
		t.Errorf("when the disk hangs again: %v", err)
	}
	end()
}

// A read for which no client waits has a limit in any case.
func TestBackgroundReadInFolderHangs(t *testing.T) {
	t.Parallel()
	n := newNearby(t)
	end := n.hang()
	if err := n.read(objects.InBackground(t.Context())); err != nil {
		t.Error(err)
	}
	end()
}

func TestScatteredPartsInFolderAreReadOnlyIfDirect(t *testing.T) {
	t.Parallel()
	n := newNearby(t)
	aiotest.Uncache(t, copies.Folder(n.hosts[0].dir, n.copy.String()))
	folder, name := n.store.registry.localCopies(n.volume)[0].folder.Load(), n.object.String()
	for i := 0; folder.Scattered(t.Context(), name, 0, format.BlockSize) == nil; i++ {
		folder.Forget(name)
		if i == 300 { // a reopened object counts anew
			disk.Lacks(t, "the temporary folder has no direct reads")
		}
	}
	for _, isDirect := range []bool{false, true} {
		p := &gather.Part{Name: n.object, Off: format.BlockSize, P: make([]byte, format.BlockSize), Direct: isDirect}
		n.store.Gather(t.Context(), []*gather.Part{p})
		if p.Done != isDirect || (p.Done && !slices.Equal(p.P, n.bytes[p.Off:][:len(p.P)])) {
			t.Errorf("direct is %v, and done is %v, or the part has other bytes", isDirect, p.Done)
		}
	}
}

// After a direct read was given up, its repetition and all other reads go to another copy.
func TestDirectReadInFolderHangs(t *testing.T) {
	n := newNearby(t)
	if err := n.read(t.Context()); err != nil {
		t.Fatal(err)
	}
	aiotest.Uncache(t, copies.Folder(n.hosts[0].dir, n.copy.String()))
	file := n.store.Direct(n.object.String(), format.BlockSize, format.BlockSize)
	if file == nil {
		disk.Lacks(t, "the temporary folder has no direct reads")
	}
	resume := aiotest.Stall(t)
	var batch direct.Batch
	ended := make(chan bool)
	batch.Add(file, format.BlockSize, make([]byte, format.BlockSize), func(ok bool) { ended <- ok })
	if batch.Submit(); <-ended || n.isFirst() {
		t.Error("the read has succeeded, or the folder is still read first")
	}
	resume()
	n.until("the folder is read again", n.isFirst)
}
