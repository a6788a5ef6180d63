package aio

import "os"

// Fdatasync syncs a file, and waits for the result in Go's poller. After an [ErrRefused], nothing was synced.
func Fdatasync(f *os.File) error {
	done := make(chan error, 1)
	if _, err := Submit(&Op{Kind: Sync, File: f, Done: func(_ int, err error) { done <- err }}); err != nil {
		return err
	}
	return os.NewSyscallError("fdatasync", <-done)
}

// IsRefused reports whether the process has asked for a context, and has got none.
func IsRefused() bool {
	process.mu.Lock()
	defer process.mu.Unlock()
	return process.refusal != nil
}
