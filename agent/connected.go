package agent

import (
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/pmemlog/format"
)

// writersDelay is how long the agent collects writers that come and go, for one heartbeat.
const writersDelay = 500 * time.Millisecond

// connected returns the indexes of the replicas whose newest writer is connected.
func (a *Agent) connected(replicas []openapi.ReplicaSummary) (indexes []int32) {
	for i, r := range replicas {
		if h := a.catalog.served(format.ID(uuid.MustParse(r.ReplicaID))); h != nil && h.writer.Load() != nil {
			indexes = append(indexes, int32(i))
		}
	}
	return indexes
}

// writersChanged has a heartbeat sent soon, since the control plane keeps commands away from a
// volume whose gateway is connected.
func (a *Agent) writersChanged() {
	if a.writersDue.CompareAndSwap(false, true) {
		time.AfterFunc(writersDelay, func() {
			a.writersDue.Store(false)
			a.news.Notify()
		})
	}
}
