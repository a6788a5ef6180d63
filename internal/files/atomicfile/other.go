//go:build !linux

package atomicfile

import (
	"io/fs"
	"os"
)

// Clients of the API import package identity, and so this package, on other systems. There a file
// keeps only its mode, and folders are neither locked nor synced.

func accessOf(info fs.FileInfo) Access { return Access{Mode: info.Mode().Perm()} }

func (*oldFile) readAttributes(*os.Root, string) error { return nil }

func (old *oldFile) passTo(f *os.File) error { return f.Chmod(old.Mode) }

func syncFolder(*os.File) error { return nil }

// Lock does nothing.
func Lock(string) (unlock func(), err error) { return func() {}, nil }
