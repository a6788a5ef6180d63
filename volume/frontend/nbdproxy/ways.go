package nbdproxy

import (
	"context"
	"errors"
	"sync"
	"time"
)

// Way connects to a volume's server, and has tested the connection. The connection outlasts ctx.
type Way func(ctx context.Context) (*Upstream, error)

// ErrIsolated means that a proxy reaches neither the gateway nor its peers. Its clients do better at another proxy.
var ErrIsolated = errors.New("this agent is cut off from the other agents")

// First returns the first connection that any path makes, or else the error of each path. A path starts
// when the one before it has failed, or has run for headStart.
func First(ctx context.Context, headStart time.Duration, ways ...Way) (first *Upstream, errs []error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var running sync.WaitGroup
	var won sync.Once
	errs = make([]error, len(ways))
	for i, way := range ways {
		if errs[i] = context.Cause(ctx); errs[i] != nil {
			continue
		}
		ended := make(chan struct{})
		running.Go(func() {
			defer close(ended)
			var u *Upstream
			if u, errs[i] = way(ctx); errs[i] != nil {
				return
			}
			if won.Do(func() { first = u; cancel() }); first != u {
				u.End()
			}
		})
		select {
		case <-ended:
		case <-time.After(headStart):
		}
	}
	if running.Wait(); first != nil {
		return first, nil
	}
	return nil, errs
}
