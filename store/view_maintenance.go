package store

import (
	"slices"
	"time"

	"github.com/gravenio/graven/store/internal/schema"
)

// A maintenance postpones the rebuild of one replica of a log, or one copy of a part, and only while all others work.
// The timers keep running, so a rebuild that is overdue starts as soon as it is no longer postponed.

type maintenanceRow struct {
	until time.Time
	mod   int64
}

func (t *tables) inMaintenance(daemonID string) bool {
	_, is := t.maintenance[daemonID]
	return is
}

func (t *tables) diskInMaintenance(name string) bool { return t.inMaintenance(daemonOfDisk(name)) }

// maintenanceChanged updates what depends on a daemon's maintenance.
func (t *tables) maintenanceChanged(daemonID string) {
	t.refresh(daemonID)
	t.logsChanged(daemonID)
}

// isReplicaPostponed reports whether no timer may replace the replica with this index.
func (t *tables) isReplicaPostponed(replicas []schema.ReplicaRecord, i int) bool {
	if !t.inMaintenance(replicas[i].DaemonID) || replicas[i].State == ReplicaLearner {
		return false
	}
	seen, _ := t.evidence(&schema.LogRecord{Replicas: replicas})
	return !slices.ContainsFunc(slices.Delete(seen, i, i+1), func(s trace) bool { return s.lack != "" && !s.learner })
}

// isCopyPostponed reports whether no timer may rebuild the copy with this index elsewhere.
func (t *tables) isCopyPostponed(set *schema.CopySetRecord, i int) bool {
	if len(t.maintenance) == 0 {
		return false
	}
	if state, on := t.copyState(&set.Copies[i]); state == CopyLost || !t.diskInMaintenance(on) {
		return false
	}
	complete := 0
	for j := range set.Copies {
		if j == i {
			continue
		}
		c := &set.Copies[j]
		if state, _ := t.copyState(c); state != CopyOK && state != CopyDraining {
			return false
		}
		if c.Complete {
			complete++
		}
	}
	return complete >= set.Wanted()-1 || set.CompleteCopies() == 0 // a volume that was never opened has no complete copy
}

// awaitsPostponedCopy reports whether a copy has missed objects during its daemon's maintenance, and is still
// unavailable. The copy that has got these objects instead is then not filled.
func (t *tables) awaitsPostponedCopy(set *schema.CopySetRecord) bool {
	for i := range set.Copies {
		if c := &set.Copies[i]; !c.Complete && t.isCopyPostponed(set, i) && t.failingFor(t.diskOwners[c.DiskID]) > 0 {
			return set.CompleteCopies() > 0
		}
	}
	return false
}

// canLeaveMaintenance reports whether an agent that is not in maintenance can take a published volume's gateway.
func (t *tables) canLeaveMaintenance(volumeID string, p *schema.Publication) bool {
	to := t.gatewayHost(volumeID, p.Failed)
	return to != "" && !t.inMaintenance(to)
}
