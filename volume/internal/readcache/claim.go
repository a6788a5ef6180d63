package readcache

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sys/unix"
)

// Clones that start together miss the same blocks at the same moment. The first gateway therefore claims a large miss, and the others wait for its blocks. A claim is
// a lock on one byte of the file, so it ends with its process.
const (
	minClaimed = 128 << 10              // bytes; a smaller miss costs less than the wait
	claimTime  = 250 * time.Millisecond // the longest wait; after a timeout, no read waits for lateFactor times as long
	claimPoll  = time.Millisecond
)

// Claim is called with runs that Read has left incomplete. If another process is fetching the same blocks, Claim waits briefly for that process, and reads the runs
// again. The caller fetches and keeps what is still missing, and then calls done.
func (c *Cache) Claim(ctx context.Context, runs []Run) (done func()) {
	var first *Run
	size := 0
	for i := range runs {
		if size += len(runs[i].P); first == nil && size > 0 {
			first = &runs[i]
		}
	}
	t := c.table.Load()
	if size < minClaimed || t == nil || c.Err() != nil || !hasPassed(c.claimsFrom.Load()) {
		return func() {}
	}
	a := t.addressOf(first)
	at := int64(a.tag)<<16 | int64(a.first)
	switch _, err := t.file.lockByte(unix.F_OFD_SETLK, unix.F_WRLCK, at); {
	case err == nil:
		return func() { c.afterQueue(func() { _, _ = t.file.lockByte(unix.F_OFD_SETLK, unix.F_UNLCK, at) }) } // it fails if the file is closed
	case errors.Is(err, unix.EAGAIN):
		c.awaitClaim(ctx, t.file, at)
		c.Read(runs, true)
	}
	return func() {}
}

func hasPassed(t *time.Time) bool { return t == nil || time.Now().After(*t) }

func (c *Cache) awaitClaim(ctx context.Context, f *file, at int64) {
	for begun := time.Now(); ctx.Err() == nil; {
		<-time.After(claimPoll)
		if held, err := f.lockByte(unix.F_OFD_GETLK, unix.F_WRLCK, at); err != nil || held == unix.F_UNLCK {
			return
		}
		if time.Since(begun) > c.claimTime {
			c.claimsFrom.Store(new(time.Now().Add(lateFactor * claimTime)))
			return
		}
	}
}

// afterQueue calls f when the runs that are queued now have been written or dropped.
func (c *Cache) afterQueue(f func()) {
	c.mu.Lock()
	waits := c.queued > 0 && len(c.after) < maxQueued/minClaimed
	if waits {
		c.after = append(c.after, f)
		c.wakeup.Notify()
	}
	if c.mu.Unlock(); !waits {
		f()
	}
}

// lockByte sets or tests a lock without waiting. A test returns the kind of the lock that is in the way.
func (f *file) lockByte(command int, kind int16, at int64) (int16, error) {
	lock := unix.Flock_t{Type: kind, Start: at, Len: 1}
	err := f.control(func(fd int) error { return unix.FcntlFlock(uintptr(fd), command, &lock) })
	return lock.Type, err
}
