package objects

import (
	"context"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/volume/internal/direct"
)

var _ direct.Store = (*Folder)(nil)

// Direct is for this module's gateways and agents. It returns an object's file if a short range should be read past
// the system's cache. It does not wait, and so returns nil unless the object is open.
func (f *Folder) Direct(name string, off int64, n int) *direct.File {
	file, ok := f.files.Get(name)
	if !ok || file.direct == nil || !file.direct.CanQueue(off, n) || file.willRead(off, n) || !file.direct.IsCold(off, n) {
		return nil
	}
	return file.direct
}

// Hangs reports whether a read that Direct has allowed was given up, and has still not ended.
func (f *Folder) Hangs() bool { return f.disk.Hangs() }

// getDirectly reads a long range past the cache, unless that has the bytes. It returns false if it has not read them, for whatever reason: the usual read finds that out.
func (f *Folder) getDirectly(ctx context.Context, name string, off int64, p []byte) bool {
	stream := IsInStream(ctx)
	if !f.mayPass(p, off) || !stream && !direct.IsMarked(ctx) {
		return false
	}
	object, err := f.open(name)
	if err != nil {
		return false
	}
	file := object.direct
	if file == nil && stream {
		if file, err = f.disk.Open(f.root(), name); err != nil {
			f.refuses(ctx, err)
			return false
		}
		defer file.Close()
	}
	if file == nil || stream && !file.IsUncached(off, len(p)) || !stream && !file.IsCold(off, len(p)) {
		return false
	}
	_, err = f.read(file.File, p, off)
	return !f.refuses(ctx, err) && err == nil
}

// Expect tells an empty upload its final size. On ext4 it allocates the object in one piece, whose reads need not wait for
// a block of extents. Elsewhere it does nothing: some file systems don't compress what was allocated ahead.
func (u *Upload) Expect(size int64) {
	_ = control(u.file, func(fd int) error { // the writes report a lack of room
		var fs unix.Statfs_t
		if size <= writeBehind || unix.Fstatfs(fd, &fs) != nil || fs.Type != unix.EXT4_SUPER_MAGIC {
			return nil
		}
		return unix.Fallocate(fd, unix.FALLOC_FL_KEEP_SIZE, 0, size)
	})
}
