package agent

import (
	"errors"
	"slices"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/pmemlog"
	"github.com/gravenio/graven/pmemlog/format"
)

// removal is a replica that the control plane has condemned.
type removal struct {
	replica, log format.ID
	task         string // the task's ID; empty if the answer to a registration condemned it
	setVersion   uint64 // of the log's replica set without this replica; 0 if unknown
}

// remove queues a removal.
func (c *poolWorker) remove(r removal) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.add(r)
}

// add queues a removal unless it is queued already. The lock is held.
func (c *poolWorker) add(r removal) {
	if slices.Contains(c.removals, r) || len(c.removals) >= pmemlog.MaxReplicas {
		return // the control plane requests it again
	}
	c.removals = append(c.removals, r)
	c.wake.Notify()
}

// removeNext does one removal, and reports whether there was one.
func (c *poolWorker) removeNext() bool {
	c.mu.Lock()
	if len(c.removals) == 0 {
		c.mu.Unlock()
		return false
	}
	r := c.removals[0]
	c.mu.Unlock()

	err := c.a.catalog.remove(r)
	switch {
	case err == nil:
		c.a.log.Info("removed a condemned replica", "replica", r.replica, "log", r.log, "free_bytes", c.a.pool.Free().Free)
	case errors.Is(err, pmemlog.ErrNotFound):
		err = nil // already gone
	default:
		c.a.log.Error("can't remove a condemned replica", "replica", r.replica, "log", r.log, "err", err)
	}

	if r.task != "" { // before it leaves the queue, so that it is not started again
		c.a.result(&openapi.Operator{
			OperatorID: r.task, Kind: openapi.OperatorRemoveReplica, ReplicaID: r.replica.String(),
		}, err)
	} else if err == nil {
		c.a.news.Notify() // the control plane then creates the task for it
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.removals = c.removals[1:]
	return true
}
