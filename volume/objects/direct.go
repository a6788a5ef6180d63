package objects

import (
	"context"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/volume/objects/direct"
	"github.com/gravenio/graven/volume/objects/gather"
)

var (
	_ direct.Store = (*Folder)(nil)
	_ gather.Store = (*Folder)(nil)
)

// Direct is for this module's gateways and agents. It returns an object's file if a short range should be read past
// the system's cache. It does not wait, and so returns nil unless the object is open.
func (f *Folder) Direct(name string, off int64, n int) *direct.File {
	file, ok := f.files.Get(name)
	if !ok || file.direct == nil || !file.direct.CanQueue(off, n) || file.willRead(off, n) || !file.direct.IsCold(off, n) {
		return nil
	}
	return file.direct
}

// Scattered is for this module's gateways and agents. It returns an object's file if a short range of a scattered read
// should bypass the system's cache. Unlike Direct, it opens the object.
func (f *Folder) Scattered(ctx context.Context, name string, off int64, n int) *direct.File {
	object, err := f.open(name)
	if err != nil || object.direct == nil || !object.direct.CanScatter(off, n) || !f.spread.note(object) {
		return nil
	}
	object.forgetPattern() // or one cached range would start a read-ahead, whose pages keep all further ranges there
	isCold := object.direct.IsCold
	if IsInStream(ctx) && off > 0 { // the checksums at an object's beginning serve many reads
		isCold = object.direct.SeemsUncached
	}
	if !isCold(off, n) {
		return nil
	}
	return object.direct
}

// Gather is for this module's gateways. It reads the parts that may and should bypass the system's cache, all at once.
func (f *Folder) Gather(ctx context.Context, parts []*gather.Part) {
	ranges := make([]direct.Range, 0, len(parts))
	for _, p := range parts {
		if !p.Direct {
			continue
		}
		if file := f.Scattered(ctx, p.Name.String(), p.Off, len(p.P)); file != nil {
			ranges = append(ranges, direct.Range{File: file, Off: p.Off, P: p.P, Done: func() { p.Done = true }})
		}
	}
	direct.ReadScattered(ctx, ranges)
}

// GathersAll returns false, since the objects are on this host.
func (*Folder) GathersAll() bool { return false }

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
