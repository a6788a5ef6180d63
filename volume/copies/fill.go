package copies

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"sync"
	"time"
)

const (
	headerFill = "Graven-Fill"
	// leastFillRate keeps a gateway with a low rate from delaying the rebuilds of other volumes; in bytes a second.
	leastFillRate = 100e6
	// fillBurst is how far rebuilds may be ahead of their rate.
	fillBurst = 2 * time.Second
)

// Fill is Put for a rebuild. All rebuilds onto the disk together keep to this rate, in bytes a second, or to 100 MB if that is more.
// The disk refuses a rebuild beyond its fill limit with [objects.ErrFull]; see [Options.MaxFill].
func (c *Client) Fill(ctx context.Context, name string, b []byte, rate int) error {
	return c.change(ctx, http.MethodPut, name, b, http.Header{"Expect": {"100-continue"}, headerFill: {strconv.Itoa(rate)}})
}

// fillPace limits the rebuilds onto a disk.
type fillPace struct {
	mu    sync.Mutex
	until time.Time // when the admitted objects are paid for
}

// admit returns ErrBusy if a rebuild's object has to wait. header is "" for any other object.
func (p *fillPace) admit(header string, size int64) error {
	if header == "" {
		return nil
	}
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
