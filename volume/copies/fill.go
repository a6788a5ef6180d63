package copies

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/gravenio/graven/volume/objects/pace"
)

const (
	headerFill = "Graven-Fill"
	// leastFillRate keeps a gateway with a low rate from delaying the rebuilds of other volumes; in bytes a second.
	leastFillRate = 100e6
	// fillBurst is how far rebuilds may be ahead of their rate.
	fillBurst = 2 * time.Second
	// maxFillPause limits what one stall of the disk costs the rebuilds.
	maxFillPause = 2 * time.Second
	// maxFills is how many of maxPuts rebuilds may take. They can be slow, and guests must not wait for them.
	maxFills = maxPuts / 2
	// firstPiece is how many bytes of an object a paced read asks for, to learn its size.
	firstPiece = 16 << 10
	// inUseFor is how long after a request a disk counts as used by guests. Gateways store segments more often.
	inUseFor = time.Minute
)

// Fill is Put for a rebuild. All rebuilds onto the disk together keep to this rate, in bytes a second, or to 100 MB if that is more.
// The disk refuses a rebuild beyond its fill limit with [objects.ErrFull]; see [Options.MaxFill].
func (c *Client) Fill(ctx context.Context, name string, b []byte, rate int) error {
	return c.change(ctx, http.MethodPut, name, b, http.Header{"Expect": {"100-continue"}, headerFill: {strconv.Itoa(rate)}})
}

// tailInPieces is Tail at a governor's pace. The agent would send a whole object as fast as the network takes it.
func (c *Client) tailInPieces(ctx context.Context, g *pace.Governor, name string, most int64) (b []byte, err error) {
	last, n, err := c.get(ctx, name, fmt.Sprint(-firstPiece), func(part span) ([]byte, error) {
		if part.n > firstPiece || part.off < 0 || part.off > MaxObject {
			return nil, fmt.Errorf("copy %s: GET %s: the answer has another part", c.copy, name)
		}
		b = make([]byte, min(most, part.off+part.n))
		return b[int64(len(b))-part.n:], nil
	})
	begin, left := last.off+last.n-int64(len(b)), b
	switch {
	case err == nil:
		left = b[:len(b)-n]
	case n == 0:
		return nil, err
	}
	for ; len(left) > 0; begin, left = begin+int64(n), left[n:] {
		if n, err = g.Next(ctx, pace.Reading, len(left)); err == nil {
			err = c.getByHTTP(ctx, name, begin, left[:n])
		}
		if err != nil {
			return nil, err
		}
	}
	return b, nil
}

// servesGuest notes a request on which a guest may depend.
func (h *handler) servesGuest() { h.lastGuest.Store(int64(time.Since(h.begun))) }

func (h *handler) isInUse() bool {
	last := time.Duration(h.lastGuest.Load())
	return last > 0 && time.Since(h.begun)-last < inUseFor
}

// fillPace limits the rebuilds onto a disk.
type fillPace struct {
	mu    sync.Mutex
	until time.Time // when the admitted objects are paid for

	work pace.Worker // all rebuilds together
}

// giveWay returns ErrBusy while the disk belongs to its guests. A gateway sees the latencies of its own guest alone, so
// the agent protects the others: rebuilds pause for as long as they have kept the disk busy. That is twice the share of
// other background work, and they don't queue behind that work, because a volume is degraded meanwhile.
func (p *fillPace) giveWay(ctx context.Context, hasGuests bool) error {
	pause := p.work.Pause(ctx, func(_ context.Context, took time.Duration) time.Duration {
		if !hasGuests {
			return 0
		}
		return min(took, maxFillPause)
	})
	if pause > 0 {
		return fmt.Errorf("%w: rebuilds give way to its guests", ErrBusy)
	}
	return nil
}

// timedBody counts the time between its reads as the disk's. A slow network or gateway thus causes no pause.
type timedBody struct {
	body io.Reader
	work *pace.Worker
	end  func()
}

func (p *fillPace) timed(body io.Reader) *timedBody { return &timedBody{body, &p.work, p.work.Begin()} }

func (b *timedBody) Read(p []byte) (int, error) {
	b.end()
	defer func() { b.end = b.work.Begin() }()
	return b.body.Read(p)
}

func (b *timedBody) close() { b.end() }

// admit returns ErrBusy if a rebuild's object would exceed the rate in its header.
func (p *fillPace) admit(header string, size int64) error {
	rate, _ := strconv.Atoi(header) // 0 if it is malformed
	p.mu.Lock()
	defer p.mu.Unlock()
	ahead := max(0, time.Until(p.until))
	if ahead > fillBurst {
		return fmt.Errorf("%w: it takes other rebuilds", ErrBusy)
	}
	p.until = time.Now().Add(ahead + time.Duration(size)*time.Second/time.Duration(max(rate, leastFillRate)))
	return nil
}
