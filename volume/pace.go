package volume

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// pace slows writes down as the log fills, so that it is never full while the store works, and no write waits for
// long. From half full on, each write waits for its turn on one clock; at three quarters, writes are as fast as the
// store takes them.
type pace struct {
	light atomic.Bool // see Volume.Lighten

	mu    sync.Mutex
	next  time.Time     // when the next write may go on
	rate  float64       // bytes a second by which packing frees the log, while it packs: bytes by took
	bytes float64       // freed lately, the older the less they count
	took  float64       // seconds of packing that this took
	since time.Time     // when packing began, or the last head was committed; zero while nothing is packed
	reset chan struct{} // closed and replaced when the waits are computed anew
}

const (
	firstRate = 100 << 20 // until packing has been measured
	rateShare = 0.1       // of the newest measurement in the rate
	longest   = 100       // times as long as expected is what a measurement counts at most: the store may have been away
	calmFill  = 0.5       // below it, nobody waits
)

// fill is how full the log is: of bytes, or of extents in the index, whichever is more.
func (v *Volume) fill() float64 {
	used := float64(v.log.Tail()-v.log.TrimLSN()) / float64(v.limits.log)
	if v.pace.light.Load() {
		used = min(1, used*max(1, float64(v.limits.log)/lightRing))
	}
	v.state.mu.Lock()
	defer v.state.mu.Unlock()
	return max(used, float64(v.state.layout.Extents())/float64(v.opts.MaxIndexed))
}

// slowDown waits for the turn of a record.
func (v *Volume) slowDown(r *request, size uint64) error {
	for {
		fill := v.fill()
		if fill <= calmFill {
			return nil
		}
		until, reset := v.pace.turn(float64(size), fill)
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

// turn returns when a record may be appended, and a channel that is closed if that is to be computed again.
func (p *pace) turn(size, fill float64) (time.Time, <-chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.reset == nil {
		p.reset = make(chan struct{})
	}
	rate := p.rate
	if rate == 0 {
		rate = firstRate
	}
	now := time.Now()
	if p.next.Before(now) {
		p.next = now
	}
	p.next = p.next.Add(time.Duration(size / rate * 4 * (fill - calmFill) * float64(time.Second)))
	return p.next, p.reset
}

// packing says that a segment is being stored.
func (p *pace) packing() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.since.IsZero() {
		p.since = time.Now()
	}
}

// freed measures that packing has freed bytes of the log, and has all waits computed anew. more says that it goes on.
func (p *pace) freed(bytes uint64, more bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	if !p.since.IsZero() {
		// Segments that were stored at the same time end together: the mean of their rates would be far too high.
		took := now.Sub(p.since).Seconds()
		if p.rate > 0 {
			took = min(took, longest*float64(bytes)/p.rate)
		}
		p.bytes = (1-rateShare)*p.bytes + float64(bytes)
		p.took = (1-rateShare)*p.took + took
		p.rate = p.bytes / max(p.took, 1e-3)
	}
	p.since = time.Time{}
	if more {
		p.since = now
	}
	p.next = now
	if p.reset != nil {
		close(p.reset)
		p.reset = nil
	}
}

// currentRate returns how fast packing frees the log, in bytes a second.
func (p *pace) currentRate() float64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.rate
}
