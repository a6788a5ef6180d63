package agent

import (
	"context"
	"math/bits"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/pmemlog"
)

const (
	looksPerSlow = 4           // health checks during the time after which an access is slow
	shortFor     = time.Minute // how long a lack of space is reported, unless space is freed
	roomDigits   = 8           // significant bits of the reported free space, which other programs change all the time
)

// monitor monitors the medium, also while no client writes: it writes to the pool regularly,
// checks the free space of its file system, and reports changes of the daemon's health.
type monitor struct {
	a *Agent

	room  atomic.Int64 // free bytes on the pool's file system; noLimit if it is on none
	short atomic.Pointer[shortage]
}

// noLimit means that the pool is not on a file system.
const noLimit = -1

// shortage records that the file system had no space for a new replica.
type shortage struct {
	at   time.Time
	room int64 // free bytes at that time
}

func newMonitor(a *Agent) *monitor {
	v := &monitor{a: a}
	v.look()
	return v
}

// look updates the free space.
func (v *monitor) look() {
	room, limited, err := int64(0), false, error(nil)
	if v.a.opts.Media != MediaVolatile {
		room, limited, err = pmemlog.Room(v.a.opts.poolPath())
	}
	if err != nil { // writes will show it
		v.a.log.Debug("can't get the free space of the pool's file system", "err", err)
	}
	if !limited {
		room = noLimit
	}
	v.room.Store(room)
	if s := v.short.Load(); s != nil && (room > s.room || time.Since(s.at) > shortFor) {
		v.short.CompareAndSwap(s, nil)
	}
}

// noRoom records that a replica could not be created because the file system is full.
func (v *monitor) noRoom() {
	v.look()
	v.short.Store(&shortage{at: time.Now(), room: v.room.Load()})
}

// probe writes to the medium regularly, so that one that fails or hangs is detected before a
// log is placed on it. The pool itself reports a failure. probe returns ErrRoom when a pool
// that failed because of a full file system can be reopened.
func (v *monitor) probe(ctx context.Context) error {
	t := time.NewTicker(2 * v.a.watch.slow)
	defer t.Stop()
	for {
		select {
		case <-t.C:
		case <-ctx.Done():
			return nil
		}
		v.look()
		if v.a.pool.Failure() == nil {
			_ = v.a.watch.access(v.a.pool.Probe)
		} else if v.roomAgain() {
			return ErrRoom
		}
	}
}

// tell logs and reports each change of the daemon's health until ctx ends. It never waits for
// I/O.
func (v *monitor) tell(ctx context.Context) error {
	t := time.NewTicker(v.a.watch.slow / looksPerSlow)
	defer t.Stop()
	told := openapi.HealthOK
	for {
		select {
		case <-t.C:
		case <-ctx.Done():
			return nil
		}
		h := v.a.health()
		if h.State == told {
			continue
		}
		switch told = h.State; h.State {
		case openapi.HealthDegraded:
			v.a.log.Warn("the daemon is degraded: it gets no new replicas until it recovers", "reason", h.Reason)
		case openapi.HealthOK:
			v.a.log.Info("the daemon is no longer degraded")
		case openapi.HealthReadOnly: // logged when it happened
		}
		v.a.news.Notify()
	}
}

// free returns how many bytes new replicas can use, in the pool and on its file system.
func (a *Agent) free() int64 {
	s, room := a.pool.Free(), a.monitor.room.Load()
	if room == noLimit || a.pool.Identity().ThinSize > 0 { // a thin pool that lacks room is degraded instead
		return free(s)
	}
	left := max(0, room-(a.pool.Identity().Size-s.Free))
	if left < s.Free {
		left = steady(left)
	}
	return min(free(s), left)
}

// steady rounds free space down to roomDigits bits, so that a report does not change with each byte that some program writes.
func steady(room int64) int64 {
	if extra := bits.Len64(uint64(room)) - roomDigits; extra > 0 {
		room &^= 1<<extra - 1
	}
	return room
}
