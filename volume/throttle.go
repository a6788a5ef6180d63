package volume

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// throttle slows writes down as the log fills, so that the log never becomes full while the store
// works, and no write stalls for long. Above a fill of one half, each write waits for its slot on a
// shared clock. At three quarters, writes are as fast as the store accepts segments.
type throttle struct {
	light atomic.Bool // see Volume.Lighten

	mu    sync.Mutex
	next  time.Time     // the slot of the last write
	rate  float64       // bytes a second that packing frees: bytes / took
	bytes float64       // freed bytes, with exponential decay
	took  float64       // seconds of packing, with the same decay
	since time.Time     // the start of the current measurement; zero while idle
	reset chan struct{} // closed when waiting writes must get new slots
}

const (
	firstRate    = 100 << 20 // until packing has been measured
	rateShare    = 0.1       // the weight of the newest measurement
	longest      = 100       // caps a measurement, in times the expected duration, against outages
	throttleFill = 0.5       // the fill above which writes are throttled
)

// untrimmed returns how many bytes the log holds.
func (v *Volume) untrimmed() uint64 {
	begin := v.log.TrimLSN() // first, because a trim may pass an older tail
	return min(v.log.Tail()-begin, v.opts.Ring)
}

// fill returns how full the log or the in-memory index is, whichever is fuller.
func (v *Volume) fill() float64 {
	usable := v.allowance.Load().log
	used := float64(v.untrimmed()) / float64(usable)
	if v.throttle.light.Load() {
		used = min(1, used*max(1, float64(usable)/lightRing))
	}
	v.state.mu.Lock()
	defer v.state.mu.Unlock()
	return max(used, float64(v.state.layout.Extents())/float64(v.opts.MaxIndexed))
}

// slowDown waits for a record's slot.
func (v *Volume) slowDown(r *request, size uint64) error {
	for {
		fill := v.fill()
		if fill <= throttleFill {
			return nil
		}
		until, reset := v.throttle.turn(float64(size), fill)
		wait := time.Until(until)
		if wait <= 0 {
			return nil
		}
		t, begun := time.NewTimer(wait), time.Now()
		select {
		case <-t.C:
			r.measure(waited, begun)
			return nil
		case <-reset:
			t.Stop()
			r.measure(waited, begun)
		case <-r.Done():
			t.Stop()
			return context.Cause(r)
		case <-v.life.ctx.Done():
			t.Stop()
			return v.life.err()
		}
	}
}

// turn returns when a record may be appended, and a channel that is closed if that slot is void.
func (t *throttle) turn(size, fill float64) (time.Time, <-chan struct{}) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.reset == nil {
		t.reset = make(chan struct{})
	}
	rate := t.rate
	if rate == 0 {
		rate = firstRate
	}
	now := time.Now()
	if t.next.Before(now) {
		t.next = now
	}
	t.next = t.next.Add(time.Duration(size / rate * 4 * (fill - throttleFill) * float64(time.Second)))
	return t.next, t.reset
}

// packing records that a segment is being stored.
func (t *throttle) packing() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.since.IsZero() {
		t.since = time.Now()
	}
}

// freed records that packing has freed bytes of the log, and voids all slots. more means that
// packing continues.
func (t *throttle) freed(bytes uint64, more bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := time.Now()
	if !t.since.IsZero() {
		// Concurrent uploads end together, so the mean of their rates would be far too high.
		took := now.Sub(t.since).Seconds()
		if t.rate > 0 {
			took = min(took, longest*float64(bytes)/t.rate)
		}
		t.bytes = (1-rateShare)*t.bytes + float64(bytes)
		t.took = (1-rateShare)*t.took + took
		t.rate = t.bytes / max(t.took, 1e-3)
	}
	t.since = time.Time{}
	if more {
		t.since = now
	}
	t.next = now
	if t.reset != nil {
		close(t.reset)
		t.reset = nil
	}
}

// currentRate returns how fast packing frees the log, in bytes a second.
func (t *throttle) currentRate() float64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.rate
}
