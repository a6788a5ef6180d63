package agent

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/pmemlog"
	"github.com/gravenio/graven/pmemlog/format"
)

// bindingWait is how long a Hello waits for the pool to be bound to a cluster.
const bindingWait = 2 * time.Second

// poolWorker does the background work that writes to the pool or its folder: storing what a
// registration has returned, and removing replicas. It does one thing at a time, so
// that the lease never waits for I/O.
type poolWorker struct {
	a    *Agent
	wake wait.Signal // there is something to do

	bound     chan struct{} // closed once a registration has been stored, or could not be
	boundOnce sync.Once

	mu       sync.Mutex
	cluster  format.ID // to store; zero for none
	keys     bool      // store the grant keys
	mark     bool      // store the revision watermark
	removals []removal
}

func newPoolWorker(a *Agent) *poolWorker {
	return &poolWorker{a: a, wake: wait.NewSignal(), bound: make(chan struct{})}
}

// registered queues the work that follows from a registration.
func (c *poolWorker) registered(cluster format.ID, reg *openapi.Registration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cluster, c.keys = cluster, true
	c.mark = c.a.watermarks.take(reg.EtcdMark, true) || c.mark
	quarantine := map[format.ID]bool{}
	for _, v := range reg.Replicas {
		replica, errR := uuid.Parse(v.ReplicaID)
		log, errL := uuid.Parse(v.LogID)
		if err := errors.Join(errR, errL); err != nil {
			c.a.log.Error("the control plane sent an invalid replica or log ID; the replica is kept", "replica", v.ReplicaID, "log", v.LogID, "err", err)
			continue
		}
		switch v.Action {
		case openapi.ActionRemove:
			c.add(removal{replica: format.ID(replica), log: format.ID(log), setVersion: uint64(max(v.SetVersion, 0))})
		case openapi.ActionQuarantine:
			quarantine[format.ID(replica)] = true
			c.a.log.Error("unknown replica quarantined: it is not served and still uses space; remove it with `graven pool remove`",
				"replica", v.ReplicaID, "log", v.LogID)
		}
	}
	for _, id := range reg.Missing {
		c.a.log.Error("the control plane expects a replica that is not in the pool", "replica", id)
	}
	c.a.catalog.setQuarantine(quarantine)
	c.wake.Notify()
}

// keep queues the storing of the grant keys and of the revision watermark.
func (c *poolWorker) keep(keys, mark bool) {
	if !keys && !mark {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.keys, c.mark = c.keys || keys, c.mark || mark
	c.wake.Notify()
}

// run does the queued work until ctx ends. It returns an error if the pool belongs to
// another cluster or daemon.
func (c *poolWorker) run(ctx context.Context) error {
	for {
		select {
		case <-c.wake:
		case <-ctx.Done():
			return nil
		}
		if err := c.writeDown(); err != nil {
			return err
		}
		for ctx.Err() == nil && c.removeNext() {
		}
	}
}

// binding waits up to bindingWait for the pool to be bound, and reports whether it is. A
// writer may connect before the first registration is answered and stored.
func (c *poolWorker) binding(ctx context.Context) bool {
	t := time.NewTimer(bindingWait)
	defer t.Stop()
	select {
	case <-c.bound:
		return true
	case <-t.C:
	case <-ctx.Done():
	}
	return false
}

// writeDown binds the pool to its cluster and daemon, and stores the grant keys and the
// revision watermark.
func (c *poolWorker) writeDown() error {
	c.mu.Lock()
	cluster, keys, mark := c.cluster, c.keys, c.mark
	c.cluster, c.keys, c.mark = format.ID{}, false, false
	c.mu.Unlock()
	if mark {
		defer c.a.keepWatermark()
	}
	if keys {
		defer c.writeKeys()
	}
	if cluster.IsZero() {
		return nil
	}
	defer c.boundOnce.Do(func() { close(c.bound) })
	err := c.a.pool.BindCluster(cluster)
	if err == nil {
		err = c.a.pool.BindDaemon(c.a.id)
	}
	if err == nil {
		err = c.a.pool.ConfirmIncarnation()
	}
	switch {
	case errors.Is(err, pmemlog.ErrIdentity):
		return err
	case err != nil:
		c.a.log.Error("can't store the cluster ID in the pool; no writer is served until that succeeds", "err", err)
		return nil
	}
	return nil
}

// writeKeys stores the grant keys and reports it to the control plane, which signs with a
// new key only when all daemons have stored it.
func (c *poolWorker) writeKeys() {
	cluster := c.a.pool.Identity().Cluster
	if cluster.IsZero() {
		return // the pool is not bound and serves no writer
	}
	version, ring := c.a.trust.snapshot()
	if err := saveKeys(c.a.opts.Dir, cluster.String(), version, ring); err != nil {
		c.a.log.Warn("can't store the grant keys: the cluster keeps signing with the old key, and after a restart this daemon serves writers only once it is registered", "err", err)
		return
	}
	if uint64(c.a.trust.keptVersion()) != version {
		c.a.trust.isKept(version)
		c.a.news.Notify()
	}
}
