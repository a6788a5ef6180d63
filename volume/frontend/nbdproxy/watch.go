package nbdproxy

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/gravenio/graven/internal/wait"
)

const (
	// suspectTime is the silence after which the path to the server is tested, and the pause between two tests.
	suspectTime = time.Second
	testTime    = 3 * time.Second
	searchTime  = 6 * time.Second // for another path
	// giveUpTime is the shortest silence that ends a connection, which not every client can bear.
	giveUpTime = 8 * time.Second
)

// watch gives up a connection to a server that has fallen silent.
//
// No timer of TCP can do that. The kernel of a frozen process still acknowledges, and a gateway that waits
// for its replicas also stops reading. And when a network is back, TCP may wait as long again before it retransmits.
type watch struct {
	server  *Upstream
	traffic *traffic
	log     *slog.Logger
}

func (w watch) run(ctx context.Context) {
	for w.server.Again != nil && ctx.Err() == nil {
		if w.traffic.owed.Load() <= 0 {
			select {
			case <-w.traffic.asked:
			case <-ctx.Done():
			}
		}
		since, arrived := time.Now(), w.traffic.arrived.Load()
		silent := func(pause time.Duration) bool {
			return wait.Sleep(ctx, pause) == nil && w.traffic.owed.Load() > 0 && w.traffic.arrived.Load() == arrived
		}
		if why := w.awaitBetterWay(ctx, silent); why != nil && silent(max(suspectTime, giveUpTime-time.Since(since))) {
			w.log.Warn("giving up a silent connection to a gateway; the client has to reconnect", "why", why)
			_ = w.server.Close()
			return
		}
	}
}

// awaitBetterWay returns why the connection's path has failed, as soon as the client would gain by
// a new connection. It returns nil when the silence has ended.
func (w watch) awaitBetterWay(ctx context.Context, silent func(pause time.Duration) bool) (failure error) {
	for silent(suspectTime) {
		err := try(ctx, w.server.Again, testTime)
		if err == nil && failure != nil {
			return failure
		}
		if failure = err; err == nil || w.server.Elsewhere == nil || !silent(0) {
			continue
		}
		// Linux's NBD gets errors when its connection ends. So it waits at an isolated proxy, whose peers may be down.
		err = try(ctx, w.server.Elsewhere, searchTime)
		if err == nil || (errors.Is(err, ErrIsolated) && w.traffic.reconnects) {
			return failure
		}
	}
	return nil
}

func try(ctx context.Context, way Way, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	u, err := way(ctx)
	if err == nil {
		u.End()
	}
	return err
}
