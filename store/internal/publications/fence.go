package publications

import (
	"slices"
	"time"

	"github.com/gravenio/graven/store/internal/schema"
)

// A gateway that has lost only the control plane goes on serving its clients, and can't hear that its volume is being
// unpublished. So the publication does not simply end. It first gets one more gateway, which fences the silent one by
// opening the log, and then exits.
//
// An operator must also be able to unpublish a volume that no gateway can open. So the cluster gives the fence up if it
// fails, but never while a replica still sees the silent gateway.

// fencePatience is how long the open may take.
const fencePatience = 30 * time.Second

// isConnected reports whether a replica has a connected writer that a fence is meant for.
func (t *Table) isConnected(volumeID string, f *schema.Fence) bool {
	l := t.VolumeLog(volumeID)
	return f != nil && l != nil && slices.ContainsFunc(l.Rec.Replicas, func(r schema.ReplicaRecord) bool {
		d := t.Daemons[r.DaemonID]
		if d == nil || d.Live == nil {
			return false
		}
		s := d.Live.Summaries[r.ReplicaID]
		return s != nil && s.Connected && s.Epoch <= f.Epoch
	})
}

func (v *View) isConnected(volumeID string, f *schema.Fence) bool {
	v.RLock()
	defer v.RUnlock()
	return v.t.isConnected(volumeID, f)
}

// mayStop reports whether a publication's gateway is to exit.
func (v *View) mayStop(volumeID string, p *schema.Publication) bool {
	if !p.Stopping || p.Fence == nil {
		return p.Stopping
	}
	return time.Since(p.Fence.Since) > fencePatience && !v.isConnected(volumeID, p.Fence)
}

// planFence completes the move of a stopping publication: it gets a gateway, waits for one, or ends.
func (t *Table) planFence(volumeID string, m *GatewayMove, log *schema.LogRecord) {
	former := m.from.Publication.Fence
	if m.fence = former; former == nil {
		m.fence = &schema.Fence{Epoch: log.Epoch, Since: time.Now().UTC()}
	}
	isWorthATry := former == nil && !m.blocked && m.cause != moveRestored && log.ClosedEpoch != log.Epoch
	if !isWorthATry && !t.isConnected(volumeID, m.fence) {
		m.To, m.blocked = "", false
	}
}
