package store

import (
	"context"
	"slices"
)

// adoptStranded adopts the newer replica sets of the logs that no open would adopt. If an adoption
// fails, the next plan tries again.
func (l *leader) adoptStranded(ctx context.Context) {
	for _, id := range l.s.view.strandedLogs() {
		ctx, cancel := l.s.db.Deadline(ctx)
		log, err := l.s.readLog(ctx, id)
		if err == nil {
			_, err = l.s.adopt(ctx, log)
		}
		if cancel(); err != nil {
			l.s.log.Debug("the newer replica set of a log could not be adopted; the next plan retries", "log", id, "error", err)
		}
	}
}

// strandedLogs returns the logs of unreconciled volumes that are unavailable by their restored
// records, and whose newer sets can be adopted. Agents and commands don't open such a log, because
// its volume may have been deleted after etcd's backup.
func (v *View) strandedLogs() []string {
	v.mu.RLock()
	defer v.mu.RUnlock()
	t := v.t
	var ids []string
	t.sightings(t.generation, func(_ string, live *liveRow) {
		for i := range live.rec.Seals {
			seal := &live.rec.Seals[i]
			if r := live.summaries[seal.ReplicaID]; r != nil && t.isStranded(r.LogID, seal) {
				ids = append(ids, r.LogID)
			}
		}
	})
	slices.Sort(ids)
	return slices.DeleteFunc(slices.Compact(ids), func(id string) bool {
		n, err := t.newerSet(id, t.logs[id].rec, t.generation)
		return n == nil || err != nil
	})
}

func (t *tables) isStranded(logID string, seal *SealReport) bool {
	l := t.logs[logID]
	if l == nil || !namesNewerSet(seal, l.rec) {
		return false
	}
	log := t.log(logID, l)
	volume := t.volumes[log.VolumeID]
	return log.State == LogUnavailable && volume != nil && t.reconciliation(volume).due
}
