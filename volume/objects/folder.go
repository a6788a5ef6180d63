package objects

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"strings"
	"sync"
	"sync/atomic"

	lru "github.com/hashicorp/golang-lru/v2"
	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/volume/objects/direct"
	"github.com/gravenio/graven/volume/objects/pace"
)

// unfinished is the suffix of files that a Put is writing.
const unfinished = ".new-"

// Folder is a store in a folder. It keeps the folder open, so that all calls reach the same file system,
// also after another one has been mounted there or it was unmounted. The objects that were read last stay open, too: to
// open one takes longer than to read a block. If another program removes one of them, it can be read until it is closed.
type Folder struct {
	path  string
	store string // its ID; empty while it is not known
	now   atomic.Pointer[os.Root]
	files *lru.Cache[string, *openObject] // by name; a file is closed when it leaves the cache
	// forgotten counts the calls of Forget: a file that was opened before one may be that of an object which was replaced.
	forgotten atomic.Uint64
	read      func(file *os.File, p []byte, off int64) (int, error)
	syncRange func(fd int, off, n int64, flags int) error
	noDirect  atomic.Bool // the file system has refused a request past its cache
	disk      direct.Disk
	spread    spread

	mu     sync.Mutex
	synced map[string]bool // folders whose entry is durable
}

func folderIn(dir string, root *os.Root) *Folder {
	files, err := lru.NewWithEvict(filesToKeep(), func(_ string, file *openObject) { _ = file.Close() }) // it was only read
	if err != nil {
		panic(err) // only for a size below 1
	}
	f := &Folder{path: dir, files: files, read: (*os.File).ReadAt, syncRange: unix.SyncFileRange, synced: map[string]bool{}}
	f.now.Store(root)
	return f
}

// root returns the open folder.
func (f *Folder) root() *os.Root { return f.now.Load() }

// Put implements [Store]. It writes a new file, syncs it, renames it, and syncs the folders. After an error
// the next Put writes another file: a second fsync of the same one may succeed without having written
// anything.
func (f *Folder) Put(ctx context.Context, name string, b []byte) error {
	return f.sparing(func() error { return f.put(ctx, name, b) })
}

func (f *Folder) put(ctx context.Context, name string, b []byte) error {
	u, err := f.upload(name)
	if err != nil {
		return err
	}
	if IsInStream(ctx) {
		b, err = u.writeDirectly(ctx, b)
	}
	if err == nil {
		_, err = io.Copy(u, pace.Reader(ctx, b))
	}
	if err != nil {
		return errors.Join(err, u.Abort())
	}
	return u.Commit()
}

func ignore(err, what error) error {
	if errors.Is(err, what) {
		return nil
	}
	return err
}

func (f *Folder) write(name string, b []byte) error {
	file, err := f.root().OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = file.Write(b)
	if err == nil {
		err = file.Sync()
	}
	return errors.Join(err, file.Close())
}

// makeFolders creates a folder and those above it, and makes their entries durable.
func (f *Folder) makeFolders(dir string) error {
	if dir == "." || f.isSynced(dir) {
		return nil
	}
	if err := f.makeFolders(path.Dir(dir)); err != nil {
		return err
	}
	if err := f.root().Mkdir(dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	if err := f.syncFolder(path.Dir(dir)); err != nil {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.synced[dir] = true
	return nil
}

func (f *Folder) isSynced(dir string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.synced[dir]
}

func (f *Folder) syncFolder(dir string) error {
	d, err := f.root().Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// Get implements [Store].
func (f *Folder) Get(ctx context.Context, name string, off int64, p []byte) error {
	if f.getDirectly(ctx, name, off, p) {
		return nil
	}
	return f.failed("read", name, f.readable(name, func() error {
		for {
			file, err := f.open(name)
			if err != nil {
				return err
			}
			file.willRead(off, len(p))
			if file.direct != nil {
				file.direct.NoteCachedRead()
			}
			_, err = f.read(file.File, p, off)
			switch {
			case err == nil:
				return nil
			case errors.Is(err, fs.ErrClosed):
				continue // it has just left the cache
			case errors.Is(err, io.EOF):
				err = fmt.Errorf("%w: it ends before byte %d", ErrShort, off+int64(len(p)))
			}
			f.files.Remove(name) // the next attempt opens it anew: over NFS, this one may be stale
			return err
		}
	}))
}

// Tail implements [Store].
func (f *Folder) Tail(_ context.Context, name string, most int64) (b []byte, err error) {
	err = f.readable(name, func() error {
		file, err := f.root().Open(name)
		if err != nil {
			return err
		}
		defer file.Close()
		info, err := file.Stat()
		if err != nil {
			return err
		}
		b = make([]byte, min(most, info.Size()))
		_, err = f.read(file, b, info.Size()-int64(len(b)))
		return err
	})
	return b, f.failed("read", name, err)
}

// Delete implements [Store].
func (f *Folder) Delete(_ context.Context, name string) error {
	f.files.Remove(name) // NFS keeps a file that is open
	defer f.Forget(name)
	return f.failed("remove", name, f.sparing(func() error { return ignore(f.root().Remove(name), fs.ErrNotExist) }))
}

// List implements [Store].
func (f *Folder) List(ctx context.Context, prefix string, visit func(name string, size int64) error) error {
	return f.failed("list", prefix, f.walk(ctx, prefix, func(name string, d fs.DirEntry) error {
		if name == markerName || strings.Contains(name, unfinished) {
			return nil
		}
		info, err := d.Info()
		if err != nil {
			return ignore(err, fs.ErrNotExist)
		}
		return visit(name, info.Size())
	}))
}

// walk visits all files whose names begin with the prefix.
func (f *Folder) walk(ctx context.Context, prefix string, visit func(name string, d fs.DirEntry) error) error {
	top := "."
	if i := strings.LastIndexByte(prefix, '/'); i > 0 {
		top = prefix[:i]
	}
	return fs.WalkDir(f.root().FS(), top, func(name string, d fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil || ctx.Err() != nil {
			return errors.Join(err, context.Cause(ctx))
		}
		if d.IsDir() || !strings.HasPrefix(name, prefix) {
			return nil
		}
		return visit(name, d)
	})
}

// Close implements [Store].
func (f *Folder) Close() error {
	f.mu.Lock()
	f.store = "" // it is not opened again
	f.mu.Unlock()
	f.files.Purge()
	return f.root().Close()
}
