package copies

import (
	"context"
	"runtime"
	"sync"

	"github.com/gravenio/graven/volume/objects/gather"
)

// A convoy's reads wait for its slowest read, so a convoy is short and has only small reads.
const (
	convoyReads = 8
	convoyBytes = 16 << 10 // of each read
)

// convoys sends small reads that are ready at the same moment in one request. No read waits for
// another read to arrive or to end: the first only lets the goroutines run that are runnable
// already. So convoys form when CPU time is scarce, and save system calls and wake-ups on both hosts.
type convoys struct {
	yield func()
	spare sync.Pool // of *follower

	mu      sync.Mutex
	reading int     // small reads in flight
	open    *convoy // that further reads may join, or nil
}

type convoy struct {
	parts []*gather.Part
	ended chan struct{}
}

// follower has its own buffer, because its read may return while the convoy is still under way.
type follower struct {
	gather.Part
	buffer [convoyBytes]byte
}

func newConvoys() *convoys { return &convoys{yield: runtime.Gosched} }

// readParts sends one request.
type readParts func(context.Context, []*gather.Part) error

// get reads a part. If it follows another read that fails or is cancelled, it is repeated alone.
func (c *convoys) get(ctx context.Context, part *gather.Part, read readParts) error {
	if len(part.P) > convoyBytes {
		return read(ctx, []*gather.Part{part})
	}
	v, f := c.enter(part)
	defer c.leave()
	if f == nil && v != nil {
		return c.lead(ctx, v, read)
	}
	if f != nil {
		select {
		case <-v.ended:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		if part.Done = f.Done; f.Done {
			copy(part.P, f.P)
		}
		if c.spare.Put(f); part.Done {
			return nil
		}
	}
	return read(ctx, []*gather.Part{part})
}

// enter returns the part's convoy, or nil if no other read is in flight. The follower is nil if the part leads.
func (c *convoys) enter(part *gather.Part) (*convoy, *follower) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.reading++; c.reading == 1 {
		return nil, nil
	}
	v := c.open
	if v == nil {
		c.open = &convoy{parts: append(make([]*gather.Part, 0, convoyReads), part), ended: make(chan struct{})}
		return c.open, nil
	}
	f, ok := c.spare.Get().(*follower)
	if !ok {
		f = new(follower)
	}
	f.Part = gather.Part{Copy: part.Copy, Name: part.Name, Off: part.Off, P: f.buffer[:len(part.P)]}
	if v.parts = append(v.parts, &f.Part); len(v.parts) == convoyReads {
		c.open = nil
	}
	return v, f
}

func (c *convoys) leave() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.reading--
}

func (c *convoys) lead(ctx context.Context, v *convoy, read readParts) error {
	defer close(v.ended)
	c.yield()
	c.mu.Lock()
	if c.open == v {
		c.open = nil
	}
	c.mu.Unlock()
	return read(ctx, v.parts)
}
