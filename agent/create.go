package agent

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/pmemlog"
	"github.com/gravenio/graven/pmemlog/format"
)

const (
	// createPiece is how many bytes are written and synced at a time. Larger pieces are faster, but
	// delay the flushes of other replicas.
	createPiece = 1 << 20
	// idleTimes is how many times as long as the writing of a piece the pause after it is.
	idleTimes = 3
	// createPause is the pause after a failed creation in the background.
	createPause = time.Minute
)

// creation is the creation of a replica, which fills its region with zeroes. It pauses between pieces
// while no writer waits for it.
type creation struct {
	spec pmemlog.Spec
	ctx  context.Context
	stop context.CancelFunc
	over chan struct{} // closed when it has ended

	urgent atomic.Bool
	wake   wait.Signal // ends a pause

	total, unwritten atomic.Int64 // bytes; total is 0 at first
}

// hurry ends the pauses, because a writer waits.
func (c *creation) hurry() {
	c.urgent.Store(true)
	c.wake.Notify()
}

// pace limits the creation to rate bytes a second until a writer waits.
func (c *creation) pace(rate int64) pmemlog.CreatePace {
	begun := time.Now()
	return func(done, total int64) (int64, error) {
		c.unwritten.Store(total - done)
		c.total.Store(total)
		if took := time.Since(begun); done > 0 && !c.urgent.Load() {
			// The end of ctx is seen below.
			_ = c.wake.Sleep(c.ctx, max(idleTimes*took, createPiece*time.Second/time.Duration(rate)-took))
		}
		begun = time.Now()
		return createPiece, c.ctx.Err()
	}
}

// newReplicas creates the replicas of new logs before a writer needs them, one at a time.
type newReplicas struct {
	a    *Agent
	wake wait.Signal // there is something to do

	mu     sync.Mutex
	wanted []pmemlog.Spec // from the last answer to a heartbeat; without Cluster
}

// want replaces the list of wanted replicas. The control plane sends a replica again until the daemon
// reports that it exists.
func (n *newReplicas) want(replicas []openapi.NewReplica) {
	var wanted []pmemlog.Spec
	for _, r := range replicas {
		replica, errR := uuid.Parse(r.ReplicaID)
		log, errL := uuid.Parse(r.LogID)
		if err := errors.Join(errR, errL); err != nil {
			n.a.log.Error("the control plane sent an invalid ID of a new replica; it is created when a writer needs it", "replica", r.ReplicaID, "log", r.LogID, "err", err)
			continue
		}
		wanted = append(wanted, pmemlog.Spec{Log: format.ID(log), Replica: format.ID(replica), Capacity: uint64(r.CapacityBytes)})
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.wanted = wanted
	if len(wanted) > 0 && n.a.opts.CreateRate > 0 {
		n.wake.Notify()
	}
}

func (n *newReplicas) list() []pmemlog.Spec {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.wanted
}

// run creates the wanted replicas until ctx ends.
func (n *newReplicas) run(ctx context.Context) error {
	for {
		select {
		case <-n.wake:
		case <-ctx.Done():
			return nil
		}
		if !n.a.poolWorker.binding(ctx) {
			continue
		}
		for _, spec := range n.list() {
			spec.Cluster = n.a.pool.Identity().Cluster
			if err := n.a.catalog.createInBackground(ctx, spec); err != nil && !errors.Is(err, context.Canceled) {
				n.a.log.Warn("can't create a new replica in the background; retrying, at the latest when a writer needs it", "log", spec.Log, "replica", spec.Replica, "err", err)
				_ = wait.Sleep(ctx, createPause) // the end of ctx is seen above
			}
		}
	}
}

// progress returns the reports about replicas that are being created.
func (n *newReplicas) progress() []openapi.ReplicaSummary {
	var out []openapi.ReplicaSummary
	for _, spec := range n.list() {
		c := n.a.catalog.creation(spec.Replica)
		if c == nil || c.total.Load() == 0 {
			continue
		}
		if _, err := n.a.pool.Replica(spec.Replica); errors.Is(err, pmemlog.ErrNotFound) { // otherwise it exists by now
			out = append(out, openapi.ReplicaSummary{
				ReplicaID: spec.Replica.String(), LogID: spec.Log.String(),
				Bytes: c.total.Load(), UnwrittenBytes: max(1, c.unwritten.Load()),
			})
		}
	}
	return out
}
