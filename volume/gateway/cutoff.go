package gateway

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/volume/frontend/admission"
)

const (
	// cutOffTime is how long connections to a replica must have failed. The control plane relies on
	// it: a daemon that has renewed its lease since is not down.
	cutOffTime = 4500 * time.Millisecond
	// A daemon that was not dialed for forgetTime no longer has a replica.
	forgetTime     = 10 * time.Second
	cutOffAnswered = 2 * time.Second // for the report of it
)

// cutOff knows which daemons the gateway of a published volume can't reach. Make it with newCutOff.
type cutOff struct {
	news wait.Signal // gets a token with each failure

	mu      sync.Mutex
	failing map[string]failures // by address
	spare   int                 // how many replicas the log can do without
	stalled func() bool         // nil until the log is open
}

type failures struct{ first, last time.Time }

func newCutOff() *cutOff {
	return &cutOff{news: wait.NewSignal(), failing: map[string]failures{}}
}

// dialed notes the result of a connection. A daemon that has answered with a refusal would refuse any other gateway, too.
func (c *cutOff) dialed(address string, begun time.Time, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f, known := c.failing[address]
	if delete(c.failing, address); !errors.Is(err, rdmaio.ErrLost) && !errors.Is(err, context.DeadlineExceeded) {
		return
	}
	if !known {
		f.first = begun
	}
	c.failing[address] = failures{f.first, time.Now()}
	c.news.Notify()
}

// describe tells which log the gateway has. stalled says whether its writer lacks a quorum, and is nil before the open.
func (c *cutOff) describe(log *openapi.Log, stalled func() bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.spare, c.stalled = len(log.Replicas)-int(log.AckQuorum), stalled
}

// trouble returns "" unless the gateway lacks a quorum because of the network. impending says that this may come soon.
func (c *cutOff) trouble() (text string, impending bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.failing, func(_ string, f failures) bool { return time.Since(f.last) > forgetTime })
	lost := slices.DeleteFunc(slices.Sorted(maps.Keys(c.failing)), func(address string) bool { return time.Since(c.failing[address].first) < cutOffTime })
	if len(lost) > c.spare && (c.stalled == nil || c.stalled()) {
		text = fmt.Sprintf("it can't reach the replicas at %.400s", words.List(lost))
	}
	return text, len(c.failing) > c.spare
}

// reportCutOff has the control plane consider another agent while the gateway is cut off, until ctx ends. The gateway does not
// exit: if the replicas are down, no other gateway does better. If the API is cut off, too, it has probably been replaced.
func (r *hostReporter) reportCutOff(ctx context.Context, g *admission.Gate) {
	for reported := false; ctx.Err() == nil; {
		text, impending := r.cutOff.trouble()
		if text != "" || reported {
			soon, cancel := context.WithTimeout(ctx, cutOffAnswered)
			_, _, err := r.send(soon, openapi.PublicationReport{})
			cancel()
			reported = text != ""
			g.Withdraw(reported && err != nil)
		}
		if impending || reported {
			_ = wait.Sleep(ctx, reportPause)
			continue
		}
		select {
		case <-r.cutOff.news:
		case <-ctx.Done():
		}
	}
}
