package mirror

import (
	"context"
	"errors"
	"math/bits"
	"sync"
	"time"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// A client's read from another host is hedged: if the copy is late, the second copy is asked, too. A copy that is outrun like this is asked second for a while, so a
// copy that stays slow costs few hedges.
const (
	minLate    = 3 * time.Millisecond // no read is late before this time
	lateFactor = 4                    // a read is late after this many times the usual time
	outrunTime = 10 * time.Second     // how long a copy is asked second
	hedgeCost  = 20                   // reads that pay for one hedge
	hedgeBurst = 32                   // hedges that can be saved up: a stall delays all reads in flight
)

// errOutrun ends a read that the other copy has answered.
var errOutrun = errors.New("another copy has answered first")

// pacer times the reads of similar size, and limits their hedges.
type pacer struct {
	mu     sync.Mutex
	usual  time.Duration // a moving average
	credit int           // in reads
	probed time.Time
}

// paces has a pacer for reads of up to 4 KiB, 16 KiB, and so on.
type paces [6]pacer

func (p *paces) of(size int) *pacer {
	return &p[min((bits.Len(uint(max(0, size-1)/format.BlockSize))+1)/2, len(p)-1)]
}

// begin counts a read. It returns when the read is late, and whether a hedge could be paid.
func (p *pacer) begin(now time.Time) (late time.Duration, mayHedge bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.credit = min(p.credit+1, hedgeBurst*hedgeCost); p.credit < hedgeCost {
		return 0, false
	}
	if now.Sub(p.probed) >= outrunTime { // the usual time may be that of a copy that was always slow
		p.probed = now
		return minLate, true
	}
	return max(minLate, lateFactor*p.usual), true
}

// pay reports whether a hedge may be sent.
func (p *pacer) pay() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.credit < hedgeCost {
		return false
	}
	p.credit -= hedgeCost
	return true
}

// note records the time of an answer. A single stall changes little.
func (p *pacer) note(took time.Duration) {
	const weight = 16
	p.mu.Lock()
	defer p.mu.Unlock()
	p.usual += (min(took, max(minLate, lateFactor*p.usual)) - p.usual) / weight
}

// race calls first, and concurrently second if first is late. Each reports whether it has succeeded, and ends with its context. race returns when both have ended,
// and reports whether only second has succeeded.
func (p *pacer) race(ctx context.Context, first, second func(context.Context) bool) (outrun bool) {
	timed := func(ctx context.Context, read func(context.Context) bool) bool {
		begun := time.Now()
		ok := read(ctx)
		if ok {
			p.note(time.Since(begun))
		}
		return ok
	}
	late, mayHedge := p.begin(time.Now())
	if !mayHedge {
		timed(ctx, first)
		return false
	}
	both, cancel := context.WithCancelCause(ctx)
	hedged := make(chan bool, 1)
	hedge := time.AfterFunc(late, func() {
		ok := p.pay() && timed(both, second)
		if ok {
			cancel(errOutrun)
		}
		hedged <- ok
	})
	ok := timed(both, first)
	cancel(nil)
	return !hedge.Stop() && <-hedged && !ok
}

// steer returns the copy for a hedge, if the two best copies of an object are equally good and on other hosts. It then puts the copy that was outrun last second.
func (r *reader) steer(ctx context.Context, n format.Name, all []*member) (second *member) {
	if len(all) < 2 || !r.registry.isRemoteAndWhole(all[0], n) || !r.registry.isRemoteAndWhole(all[1], n) {
		return nil
	}
	if a, b := all[0].outrun.Load(), all[1].outrun.Load(); a != nil && time.Since(*a) < outrunTime && (b == nil || b.Before(*a)) {
		all[0], all[1] = all[1], all[0]
	}
	if objects.IsInBackground(ctx) {
		return nil
	}
	return all[1]
}
