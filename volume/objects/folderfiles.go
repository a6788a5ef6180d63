package objects

import (
	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/volume/objects/direct"
)

// maxFiles is how many objects a folder keeps open for reads, which are 128 GiB of a disk. A process may have several folders, so
// each takes an eighth of the files that the process may open, or up to half of them for the first fewFiles.
const (
	maxFiles = 16 << 10
	fewFiles = 1 << 10
)

// filesToKeep returns how many objects a folder may keep open under the process's limit.
func filesToKeep() int {
	var limit unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &limit); err != nil {
		return fewFiles
	}
	return int(max(1, min(fewFiles, limit.Cur/2), min(maxFiles, limit.Cur/8)))
}

// Forget implements [Forgetful].
func (f *Folder) Forget(name string) {
	f.forgotten.Add(1)
	f.files.Remove(name)
}

// ForgetAll closes all objects that the folder keeps open. An open object keeps its space after
// another program has removed it.
func (f *Folder) ForgetAll() {
	f.forgotten.Add(1)
	f.files.Purge()
}

// open returns an object's file, which stays in the cache.
func (f *Folder) open(name string) (*openObject, error) {
	if file, ok := f.files.Get(name); ok {
		return file, nil
	}
	forgotten := f.forgotten.Load()
	opened, err := f.root().Open(name)
	if err != nil {
		return nil, err
	}
	file := newOpenObject(opened)
	if !f.noDirect.Load() && direct.HasRoom() {
		file.direct, _ = f.disk.Open(f.root(), name) // without it, the cache is used
	}
	other, ok, _ := f.files.PeekOrAdd(name, file)
	if ok {
		return other, file.Close()
	}
	if f.forgotten.Load() != forgotten {
		f.files.Remove(name) // which closes it: the caller opens the object again
	}
	return file, nil
}

// ShareFiles says that n folders together may keep as many objects open as two folders may.
func (f *Folder) ShareFiles(n int) { f.files.Resize(max(1, 2*filesToKeep()/max(2, n))) }
