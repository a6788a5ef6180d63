package restores

import (
	"slices"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
)

// StrandedLogs returns the logs of unreconciled volumes that are unavailable by their restored
// records, and whose newer sets can be adopted. Agents and commands don't open such a log, because
// its volume may have been deleted after etcd's backup.
func (v *View) StrandedLogs() []string {
	v.RLock()
	defer v.RUnlock()
	t := v.t
	var ids []string
	t.sightings(t.Generation, func(_ string, live *view.LiveRow) {
		for i := range live.Rec.Seals {
			seal := &live.Rec.Seals[i]
			if r := live.Summaries[seal.ReplicaID]; r != nil && t.isStranded(r.LogID, seal) {
				ids = append(ids, r.LogID)
			}
		}
	})
	slices.Sort(ids)
	return slices.DeleteFunc(slices.Compact(ids), func(id string) bool {
		n, err := t.NewerSet(id, t.Logs[id].Rec, t.Generation)
		return n == nil || err != nil
	})
}

func (t *Table) isStranded(logID string, seal *schema.SealReport) bool {
	l := t.Logs[logID]
	if l == nil || !namesNewerSet(seal, l.Rec) {
		return false
	}
	log := t.Log(logID, l)
	volume := t.Volumes[log.VolumeID]
	return log.State == view.LogUnavailable && volume != nil && t.Reconciliation(volume).Due
}
